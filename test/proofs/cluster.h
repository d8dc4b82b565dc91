/*
 * Has what all models know about a cluster. N, T and F come from client/cluster.ts.
 *
 * The F faulty members sign everything, and show it to any member. So a model counts them, and
 * plays only the honest members. Each honest member is one process.
 */
#define HONEST (N - F)

/* Returns whether so many honest members and all faulty ones are a quorum. */
#ifdef FAULT_SMALL_QUORUM
#define isQuorum(honest) ((honest) + F >= T - 1)
#else
#define isQuorum(honest) ((honest) + F >= T)
#endif

/* Counts an honest signature. More than a quorum changes nothing. */
#define count(honest) honest = (isQuorum(honest) -> honest : honest + 1)

/*
 * Honest members are alike, so their order does not matter. Each step ends with `sortMembers`, and
 * only the first of equal members moves. A model defines keyOf(m) and swapWithNext(m) from all
 * variables of a member.
 */
#define me _pid
#define isFirstOfItsKind (me == 0 || keyOf(me) != keyOf(me - 1))
#define swap(field, m) spare = field[m]; field[m] = field[m + 1]; field[m + 1] = spare

hidden byte place, spare;

inline sortMembers() {
  place = 0;
  do
  :: place + 1 < HONEST && keyOf(place) > keyOf(place + 1) ->
    swapWithNext(place);
    place = (place > 0 -> place - 1 : 0)
  :: place + 1 < HONEST && keyOf(place) <= keyOf(place + 1) -> place++
  :: else -> break
  od;
  skip
}
