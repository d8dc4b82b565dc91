import { END_DATE_NOTICE } from '#client/messages/notices.ts'

/** Belongs above the button of every form that pays ETH in. */
export function EndDate() {
  const [name, text] = END_DATE_NOTICE
  return (
    <p class="note">
      <strong>{`${name}.`}</strong> {text}
    </p>
  )
}
