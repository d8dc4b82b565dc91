/** Makes the browser download a file with this content. */
export function downloadFile(name: string, type: string, content: string): void {
  const url = URL.createObjectURL(new Blob([content], { type }))
  Object.assign(document.createElement('a'), { href: url, download: name }).click()
  URL.revokeObjectURL(url)
}

/** Returns the UTC day of a time (milliseconds since 1970) in the form of RFC 5545, such as 20261224. */
const formatIcsDate = (ms: number): string => new Date(ms).toISOString().slice(0, 10).replaceAll('-', '')

/** Like `formatIcsDate` for a time in seconds, in the user's time zone, as the page shows all dates. */
function formatLocalIcsDate(seconds: number, daysLater = 0): string {
  const date = new Date(seconds * 1_000)
  return formatIcsDate(Date.UTC(date.getFullYear(), date.getMonth(), date.getDate() + daysLater))
}

/** Returns an iCalendar file with one all-day event. */
export function createCalendarEvent({
  time,
  title,
  url,
}: {
  readonly time: number
  readonly title: string
  readonly url: string
}): string {
  return [
    'BEGIN:VCALENDAR',
    'VERSION:2.0',
    'PRODID:-//Open Pools//EN',
    'BEGIN:VEVENT',
    `UID:${time}@open-pools`,
    `DTSTAMP:${formatIcsDate(Date.now())}T000000Z`,
    `DTSTART;VALUE=DATE:${formatLocalIcsDate(time)}`,
    `DTEND;VALUE=DATE:${formatLocalIcsDate(time, 1)}`,
    `SUMMARY:${title}`,
    `URL:${url}`,
    'END:VEVENT',
    'END:VCALENDAR',
    '',
  ].join('\r\n')
}
