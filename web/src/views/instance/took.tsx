// How long something took, or has taken until now.

import { useEffect, useState } from "preact/hooks";
import { duration } from "../../ui/time.tsx";

/** The present moment, renewed every few seconds. */
export function useNow(): number {
  const [, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 5000);
    return () => clearInterval(timer);
  }, []);
  return Date.now();
}

/** The duration from one moment to another, or until now. */
export function Took({ from, to }: { from: string; to: string | null }) {
  const now = useNow();
  const ms = (to ? Date.parse(to) : now) - Date.parse(from);
  return <>{duration(to || ms < 1000 ? ms : ms - (ms % 1000))}</>;
}
