import { isAtOrBelow, parentOf, ROOT } from '@metad/kv-store/internal/portable';
import { fileOwnerOf } from '@metad/kv-store/internal/vm/host-model';
import type { HistoryEntry, RecordChange } from '@metad/metad-api/client';
import { describeUnlisted, recordDifferences } from '../../../operator-shared/src/differences.ts';
import { plural } from '../../../operator-shared/src/text.ts';
import { describeOwner } from '../parts/boot-text.ts';
import { type ChangeGroup, groupsOf } from '../parts/change-groups.ts';
import { shortened } from '../parts/text.tsx';
import { labelOf } from '../state/wording.ts';

const MAX_NAMED = 3;
const MAX_NAME_CHARACTERS = 80;
const LIST = new Intl.ListFormat('en');

const short = (name: string): string => shortened(name, MAX_NAME_CHARACTERS);

/** Describes a version in one sentence, such as `alice removed web-1`. It never quotes values, which may be secrets. */
export function describeVersion(entry: HistoryEntry): string {
  const { author, changed, records = [], erased = [], owners = {} } = entry;
  // A host with several addresses has a mapping and rules for each, but is named once.
  const withHosts = (group: ChangeGroup): ChangeGroup =>
    group.noun === 'mapping' || group.noun === 'rule list'
      ? {
          ...group,
          names: [
            ...new Set(group.names.map((name) => (Object.hasOwn(owners, name) && owners[name]) || name)),
          ],
        }
      : group;
  // The author's address is left out, because the list shows it beside the sentence.
  const who = short(author.replace(/ \([\da-f.:]+\)$/, '')) || 'Somebody';
  const lead = entry.undid === undefined ? who : `${who} undid version ${entry.undid}, and thereby`;
  if (changed === null) return `${lead} made ${describeUnlisted(entry)}`;
  // An undo can add an enrolled host too.
  const isEnrollment =
    author.startsWith('the gateway ') &&
    records.some((one) => one.before === null && vmOf(one) !== undefined);
  const clauses = [...Map.groupBy(groupsOf(changed, records), ({ verb }) => verb)].map(
    ([verb, groups]) =>
      `${isEnrollment && verb === 'added' ? 'enrolled' : verb} ${LIST.format(groups.map((group) => objectOf(withHosts(group), records)))}`,
  );
  if (erased.length > 0)
    clauses.push(`changed ${plural(erased.length, 'value')} whose history has been erased`);
  if (clauses.length === 0) return `${who} made all guests read their metadata again`;
  return `${lead} ${clauses.join('; ')}`;
}

/** Returns the grammatical object for one group of changes, such as `the rules of 10.0.0.5` or `4 values in /roles`. */
function objectOf({ noun, names, verb }: ChangeGroup, records: readonly RecordChange[]): string {
  const [first = ''] = names;
  if (noun === 'value' && names.length > 1) {
    const branch = commonBranch(names);
    return plural(names.length, noun) + (branch === ROOT ? '' : ` in ${short(branch)}`);
  }
  if (names.length > MAX_NAMED) return plural(names.length, noun);
  const recordOf = (name: string) => records.find(({ kind, path }) => kind === noun && path === name);
  const listed = LIST.format(
    names.map((name) => {
      const vm = vmOf(recordOf(name));
      // The quotes keep the name that a VM's owner has chosen apart from the sentence.
      return short(name) + (vm ? ` "${short(vm).replaceAll('"', '\\"')}"` : '');
    }),
  );
  const suffix = names.length === 1 ? '' : 's';
  if (noun === 'boot file')
    return LIST.format(
      names.map((name) => `${name.split('/').at(-1)} of ${short(describeOwner(fileOwnerOf(name)))}`),
    );
  if (noun === 'mapping') return `the mapping${suffix} of ${listed}`;
  if (noun === 'rule list') return `the rules of ${listed}`;
  const subject = noun === 'host' || noun === 'value' ? listed : `the ${noun}${suffix} ${listed}`;
  const record = recordOf(first);
  return verb === 'changed' && names.length === 1 && record
    ? subject + describeChangedFields(record)
    : subject;
}

/** The name of the VM, if the record is that of an enrolled host. */
function vmOf(record: RecordChange | undefined): string | undefined {
  return Object(record?.after ?? record?.before).enrolled?.vm;
}

/** Lists the changed fields of a record in parentheses, such as ` (session tokens)`. Empty if they are unknown. */
function describeChangedFields({ before, after }: RecordChange): string {
  const names = recordDifferences('', before, after).flatMap((one) =>
    one.member ? labelOf(one).replace(/ of $/, '') : [],
  );
  return after === undefined || names.length === 0 ? '' : ` (${short(names.join(', '))})`;
}

function commonBranch([first = ROOT, ...others]: readonly string[]): string {
  let branch = first;
  for (const path of others) while (!isAtOrBelow(path, branch)) branch = parentOf(branch) ?? ROOT;
  return branch;
}
