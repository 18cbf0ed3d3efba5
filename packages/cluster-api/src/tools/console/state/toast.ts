import { useEffect, useState } from 'preact/hooks';

const SHOWN_MS = 8000;

export interface Toast {
  readonly text: string;
  readonly warnings: readonly string[];
  /** The version that the write has made. */
  readonly version?: number;
}

let show: ((toast: Toast) => void) | null = null;

/** Confirms a write, even if its page has been left. */
export function announce(toast: Toast): void {
  show?.(toast);
}

/** The message to show, and a function that dismisses it. One with warnings stays until then. */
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
