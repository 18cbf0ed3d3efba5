import { parseKey } from '../../../operator-shared/src/grant-edit.ts';
import { Field, type FieldProps } from '../parts/fields.tsx';
import { MAX_LIST_CHARACTERS } from '../parts/limits.ts';
import { PathCompletion, useEmptyTargets } from '../parts/path-hints.tsx';
import { shortened } from '../parts/text.tsx';

/** A text area for a mapping, with one `KEY=PATH` on each line. It completes paths, and warns of paths without data. */
export function MappingField(props: Omit<FieldProps, 'limit'>) {
  const lines = props.value.slice(0, MAX_LIST_CHARACTERS).split('\n');
  const empty = useEmptyTargets(lines.flatMap((line) => parseKey(line.trim())?.[1] ?? []));
  return (
    <div>
      <PathCompletion text={props.value}>
        <Field limit={MAX_LIST_CHARACTERS} {...props} />
      </PathCompletion>
      <p class="warn empty-targets" role="status">
        {empty.length > 0 && `No data at ${shortened(empty.join(', '))}`}
      </p>
    </div>
  );
}
