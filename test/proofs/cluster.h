/*
 * The cluster that all models share. N, T and F come from lib/client/rules/cluster.ts.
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

hidden byte position, spare;

inline sortMembers() {
  position = 0;
  do
  :: position + 1 < HONEST && keyOf(position) > keyOf(position + 1) ->
    swapWithNext(position);
    position = (position > 0 -> position - 1 : 0)
  :: position + 1 < HONEST && keyOf(position) <= keyOf(position + 1) -> position++
  :: else -> break
  od;
  skip
}
