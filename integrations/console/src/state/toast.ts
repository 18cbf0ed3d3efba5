import { useEffect, useState } from 'preact/hooks';

const SHOWN_MS = 8000;

/** The short message that confirms a write. */
export interface Toast {
  readonly text: string;
  readonly warnings: readonly string[];
  /** The version that the write has created. */
  readonly version?: number;
}

let show: ((toast: Toast) => void) | null = null;

/** Shows a toast, even if the user has left the page that made the write. */
export function announce(toast: Toast): void {
  show?.(toast);
}

/** Returns the toast to show, and a function that dismisses it. A toast without warnings also disappears by itself. */
export function useToast(): [Toast | null, () => void] {
  const [toast, setToast] = useState<Toast | null>(null);
  show = setToast;
  useEffect(() => {
    if (toast === null || toast.warnings.length > 0) return undefined;
    const timer = setTimeout(() => setToast(null), SHOWN_MS);
    return () => clearTimeout(timer);
  }, [toast]);
  return [toast, () => setToast(null)];
}
