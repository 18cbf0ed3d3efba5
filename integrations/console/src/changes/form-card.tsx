import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { onReviewKey, submitting } from '../parts/controls.tsx';
import { useFocusReturn } from '../parts/layout.tsx';
import { mayDiscard } from '../state/drafts.ts';
import { Review, type ReviewProps } from './review.tsx';

/** A form whose text is written only after a review. The text stays while the review is open, and after a refusal. */
export function FormCard({
  title,
  isChanged,
  isComplete = isChanged,
  children,
  review,
  onDiscard,
}: {
  readonly title: string;
  /** Whether the user must confirm before the form is discarded. */
  readonly isChanged: boolean;
  readonly isComplete?: boolean;
  readonly children: ComponentChildren;
  readonly review: Omit<ReviewProps, 'onClose'>;
  readonly onDiscard: () => void;
}) {
  const [isReviewing, setReviewing] = useState(false);
  const form = useRef<HTMLFormElement>(null);
  useFocusReturn();
  // `useEffect` runs a frame later, and would take the focus from a field that the user has already chosen.
  useLayoutEffect(() => form.current?.querySelector<HTMLElement>('input, textarea')?.focus(), []);
  return (
    <>
      <form
        ref={form}
        class="card"
        aria-label={title}
        onSubmit={submitting(() => setReviewing(true))}
        onKeyDown={onReviewKey(() => isComplete && form.current?.requestSubmit())}
      >
        <header>
          <h2>{title}</h2>
        </header>
        <div class="padded stack">{children}</div>
        <footer class="actions">
          <button type="button" onClick={() => mayDiscard(isChanged) && onDiscard()}>
            Discard
          </button>
          <button type="submit" class="primary" aria-keyshortcuts="Control+Enter" disabled={!isComplete}>
            Review changes
          </button>
        </footer>
      </form>
      {isReviewing && <Review {...review} onClose={() => setReviewing(false)} />}
    </>
  );
}
