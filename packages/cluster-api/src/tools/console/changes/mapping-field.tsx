import { parseKey } from '../../shared/grant-edit.ts';
import { Field, type FieldProps } from '../parts/fields.tsx';
import { MAX_LIST_CHARACTERS } from '../parts/limits.ts';
import { Completing, useEmptyTargets } from '../parts/path-hints.tsx';
import { shortened } from '../parts/text.tsx';

/** The lines of a mapping. Their paths complete, and those without data are named. */
export function KeysField(props: Omit<FieldProps, 'limit'>) {
  const lines = props.value.slice(0, MAX_LIST_CHARACTERS).split('\n');
  const empty = useEmptyTargets(lines.flatMap((line) => parseKey(line.trim())?.[1] ?? []));
  return (
    <div>
      <Completing text={props.value}>
        <Field limit={MAX_LIST_CHARACTERS} {...props} />
      </Completing>
      <p class="warn empty-targets" role="status">
        {empty.length > 0 && `No data at ${shortened(empty.join(', '))}`}
      </p>
    </div>
  );
}
