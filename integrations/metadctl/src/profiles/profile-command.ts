import { BOOT_FILES, profilePathOf } from '@metad/kv-store/internal/vm/host-model';
import type { BootFile, ManagedProfile } from '@metad/metad-api/client';
import { Command, Option } from 'commander';
import type { Parsed } from '../../../operator-shared/src/files/tree.ts';
import {
  enrollmentProfilesOf,
  readNetworksIfAllowed,
} from '../../../operator-shared/src/hosts/held-networks.ts';
import { planProfile } from '../../../operator-shared/src/hosts/profile-changes.ts';
import { readStoredFiles } from '../../../operator-shared/src/hosts/stored-files.ts';
import { joinPlans } from '../../../operator-shared/src/previews.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { valuesAt } from '../../../operator-shared/src/values.ts';
import { planChanges } from '../data/data-changes.ts';
import { readContent } from '../data/selection.ts';
import { parseProfileName } from '../framework/argument-parsers.ts';
import { type BootFiles, readFlaggedBootFiles } from '../framework/boot-files.ts';
import { notFound, usageError } from '../framework/command-error.ts';
import { readDocument } from '../framework/document-file.ts';
import { Listing } from '../framework/listing.ts';
import { type ManageSession, manageCommand, withClient } from '../framework/manage-command.ts';
import { formatTable, withoutControls } from '../framework/output.ts';
import { type PlannedWrite, type WriteFlags, writeCommand, writeRetrying } from '../framework/write.ts';
import { planBootFiles, warningsOfFiles } from '../hosts/cloud-init.ts';
import {
  CLOUD_INIT_OPTION,
  expectMerge,
  type HostFlags,
  noMergeOption,
  REMOVE_FILE_OPTION,
  TAKE_DATA,
} from '../hosts/host-flags.ts';
import { allProfiles, readExistingProfile } from '../hosts/profiles.ts';

interface SetFlags
  extends WriteFlags,
    Pick<HostFlags, 'cloud_init' | 'remove_file' | 'tenant' | 'merge' | 'no_merge' | 'take_data'> {
  readonly data?: string;
}

const PROFILE = ['<profile>', 'Name of the profile, such as web', parseProfileName] as const;

const SET_NOTES = `
Boot files take effect only at a VM's first boot. Hosts read the profile's data at /self/profile.

  metadctl profile set web --merge --cloud-init user-data
  metadctl host edit --prefix web- --profile base,web`;

export function profileCommand(): Command {
  const profile = new Command('profile').description(
    'Manage profiles: cloud-init files and data that hosts share.',
  );
  for (const make of [setCommand, listCommand, showCommand, removeCommand]) profile.addCommand(make());
  return profile;
}

function setCommand(): Command {
  return writeCommand(
    'set',
    'Create or change a profile: cloud-init files and data that hosts share. Settings that you omit keep their values.',
  )
    .argument(...PROFILE)
    .option(...CLOUD_INIT_OPTION)
    .option(...REMOVE_FILE_OPTION)
    .option(
      '--merge',
      "Merge this profile's user-data and vendor-data with the files from profiles earlier in a host's profile list, instead of replacing those files",
    )
    .addOption(noMergeOption())
    .option(
      '--data <file>',
      "Replace the profile's data at /profiles/NAME with this JSON or YAML file. Use - to read standard input",
    )
    .option(
      '--tenant <name>',
      'Tenant that owns the profile, or "" for no tenant. A host of another tenant gets the profile only with --expose',
    )
    .option(...TAKE_DATA)
    .addHelpText('after', SET_NOTES)
    .action((name: string, flags: SetFlags, command: Command) => {
      if (flags.data === '-' && flags.cloud_init?.includes('-'))
        throw usageError('only one of --data and --cloud-init can read standard input');
      const files = readFlaggedBootFiles(flags.cloud_init);
      const data = flags.data === undefined ? null : readDocument(flags.data);
      if (typeof data?.tree === 'string')
        throw usageError('--data: expected a file with lines such as "key: value"');
      return withClient(command, (session) =>
        writeRetrying(() => planSet(name, { files, data, flags }, session), flags, session),
      );
    });
}

async function planSet(
  name: string,
  {
    files,
    data,
    flags: { tenant, merge, no_merge, remove_file: removes, take_data: takeData },
  }: { files: BootFiles | null; data: Parsed | null; flags: SetFlags },
  session: ManageSession,
): Promise<PlannedWrite> {
  const { client, signal } = session;
  const state = await client.profiles.get(name, { signal });
  expectMerge({ merge, no_merge });
  const [before, path] = [state.found ? state.value : null, profilePathOf(name)];
  const wanted = files || removes ? { ...files, removes } : null;
  const stored = await readStoredFiles(path, wanted ? before?.files : [], session);
  const boot = wanted && planBootFiles(path, { record: null, stored }, wanted);
  const plan = {
    ...planProfile({ name, before, version: state.version }, { tenant, merge, takeData, boot }),
    warnings: files === null ? [] : warningsOfFiles('profile', stored, files),
  };
  return data === null ? plan : withData(plan, path, valuesAt(path, data), session);
}

/** Adds the replacement of a profile's data to a plan. */
async function withData(
  plan: PlannedWrite,
  path: string,
  after: ReadonlyMap<string, string>,
  session: ManageSession,
): Promise<PlannedWrite> {
  const content = await readContent(session.client, path, session.signal);
  const data = await planChanges([{ path, before: content.values, after }], content, session, {
    requiresUnchanged: true,
  });
  return data.differences.length === 0 ? plan : joinPlans([plan, data]);
}

function removeCommand(): Command {
  return writeCommand(
    'remove',
    'Remove a profile and its cloud-init files. The profile must not be in use by any host or network.',
  )
    .argument(...PROFILE)
    .option('--data', "Also delete the profile's data at /profiles/NAME")
    .sessionAction((session, name: string, flags: WriteFlags & { readonly data?: true }) => {
      const plan = async () => {
        const { value: before, version } = await readExistingProfile(name, session);
        const removal = planProfile({ name, before, version }, null);
        return flags.data ? withData(removal, profilePathOf(name), new Map(), session) : removal;
      };
      return writeRetrying(plan, flags, session);
    });
}

const HEADINGS = ['NAME', 'HOSTS', 'TENANT', 'BOOT FILES'];

function cellsOf({ name, hosts, tenant = '-', files, merge }: ManagedProfile): string[] {
  return [name, String(hosts), tenant, (files.join(' ') || '-') + (merge ? ' (merge)' : '')].map(printable);
}

function listCommand(): Command {
  return manageCommand(
    'list',
    'List the profiles (cloud-init files and data that hosts share).',
  ).sessionAction(async (session) => {
    const profiles = await allProfiles(session);
    const listing = new Listing(session, HEADINGS);
    listing.add(profiles.map((one) => ({ document: one, cells: cellsOf(one), value: one.name })));
    listing.end('There are no profiles. Create one with metadctl profile set NAME.');
  });
}

function showCommand(): Command {
  return manageCommand('show', 'Show a profile, or print one of its cloud-init files.')
    .argument(...PROFILE)
    .addOption(
      new Option(
        '--file <name>',
        'Print this cloud-init file of the profile, exactly as it was stored',
      ).choices(BOOT_FILES),
    )
    .sessionAction(async (session, name: string, { file }: { readonly file?: BootFile }) => {
      const { value: profile } = await readExistingProfile(name, session);
      if (file !== undefined) return printFile(name, file, session);
      const networks = (await readNetworksIfAllowed(session)).filter((one) =>
        enrollmentProfilesOf(one).includes(name),
      );
      const lines = [
        formatTable([HEADINGS, cellsOf(profile)]),
        `For its data, run metadctl get ${profilePathOf(name)}; for its hosts, metadctl host list --profile ${name}.`,
        ...networks.map(
          (one) => `The network ${one.name} enrolls (automatically registers) VMs with this profile.`,
        ),
        ...(profile.warnings ?? []).map((one) => `warning: ${printable(one)}`),
      ];
      session.show(profile, { table: () => lines.join('\n'), value: () => name });
    });
}

async function printFile(name: string, file: BootFile, { client, signal }: ManageSession): Promise<void> {
  const state = await client.profiles.file(name, file, { signal });
  if (!state.found) throw notFound(`the profile ${name} has no ${file}`);
  const bytes = Buffer.from(state.value);
  process.stdout.write(process.stdout.isTTY ? withoutControls(bytes.toString()) : bytes);
}
