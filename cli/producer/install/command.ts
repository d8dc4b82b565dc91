import { type Command, Option } from 'commander'
import { command } from '#cli/support/command.ts'
import { confirm, yes } from '#cli/support/confirm.ts'
import { dataDir, operatorUrl } from '#cli/support/flags.ts'
import { printText } from '#cli/support/print.ts'
import { INSTALLED_DATA_DIR, INSTALLED_SETTINGS } from '#operator/app/layout.ts'

type Flags = { readonly dataDir?: string; readonly url: string; readonly prepare?: true; readonly yes?: true }

export function installCommand(): Command {
  return command('install', {
    summary: 'run the operator and its signer as systemd services, under separate users',
    description: [
      'Installs the operator and its signer as systemd services, and starts them.',
      '',
      `It creates the user "openpools", and moves the keys to ${INSTALLED_DATA_DIR} and the settings to ${INSTALLED_SETTINGS}.`,
      'It then watches both services start, and fails if one exits. Afterwards, only the signer’s user can read the keys, and all commands need sudo.',
      '',
      'Run it with sudo after "init" and "register", while the operator is stopped. It needs a release in /opt/openpools/current.',
      'Run it again after an update, a change of settings or an interruption.',
    ],
    flags: [
      dataDir().makeOptionMandatory(false),
      new Option('--prepare', 'only create the user and the directories, for "init --recover"; stops the services'),
      operatorUrl().hideHelp(),
      yes(),
    ],
    example: ['sudo openpools install --data-dir ~/.openpools', 'sudo openpools install'],
  }).action(async (flags: Flags) => {
    const { install, prepare } = await import('./install.ts')
    const { readStatus } = await import('../status/table.ts')
    const { readStopAdvice } = await import('./stop-advice.ts')
    const approve = async (summary: readonly string[]) =>
      confirm([...summary, ...(await readStopAdvice(flags.url))], flags)
    const readState = () =>
      readStatus(flags.url).then(
        ({ state }) => String(state),
        () => undefined,
      )
    process.env.OPENPOOLS_LAYOUT = 'systemd'

    if (flags.prepare) {
      await prepare(approve)

      const text = [
        'Next, to recover keys from their phrase:',
        '  openpools init --recover',
        'Or to create new ones:',
        '  openpools init',
      ]
      return printText(text)
    }

    const warnings = await install({ from: flags.dataDir, approve, readState })
    const text = [
      ...warnings.map((warning) => `!! ${warning}`),
      'Both services are running. "openpools status" and "sudo journalctl -fu \'openpools*\'" show their state.',
      'From now on, run each command with sudo, and omit --data-dir.',
    ]
    printText(text)
  })
}
