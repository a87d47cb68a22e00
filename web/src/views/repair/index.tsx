// The dialog of a batch operation: which instances it changes, which it skips, and its preview.

import { useRef, useState } from "preact/hooks";
import { mayBatch } from "../../access/rights.ts";
import { mayOpen } from "../../access/views.ts";
import type { Total } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import type { Repair } from "../../repair.ts";
import { go } from "../../router.ts";
import { counted, Dialog, Failure, number } from "../../ui/parts.tsx";
import { type Affected, affected, type Batch, begin, matching } from "./data.ts";
import { Plan } from "./elements.tsx";
import { PINNED_MAX } from "./pinned.ts";
import { hasPreview, Preview } from "./preview.tsx";

type Filter = Record<string, unknown>;

/** The verb of each operation, its effect, and why it skips an instance. */
const texts: Record<Repair, { action: string; about: string; scope: string }> = {
  retry: {
    action: "Retry",
    about:
      "All incidents of these instances and their called instances are retried, whatever their cause. A job without retries gets one more.",
    scope: "Only running instances with an incident can be retried.",
  },
  move: {
    action: "Move",
    about: "Tokens are cancelled at the source element and added at the target element.",
    scope: "Only running instances can be modified.",
  },
  migrate: {
    action: "Migrate",
    about: "The instances continue in another version of their process.",
    scope: "Only running instances can be migrated.",
  },
  suspend: {
    action: "Suspend",
    about:
      "Until the instances are resumed, their jobs are not activated and their timers do not fire. Called instances keep running unless they are selected too.",
    scope: "Only running instances can be suspended.",
  },
  resume: {
    action: "Resume",
    about:
      "The instances continue, and overdue timers fire immediately. Suspended called instances are resumed only if they are selected too.",
    scope: "Only suspended instances can be resumed.",
  },
  cancel: {
    action: "Cancel",
    about:
      "The instances and their called instances are terminated. They can be restored only from a backup.",
    scope:
      "Finished instances cannot be cancelled, and called instances only through their root instance.",
  },
};

interface Properties {
  repair: Repair;
  filter: Filter;
  close: () => void;
}

/** Confirms an operation, starts it, and opens its page. */
export function RepairDialog(props: Properties) {
  const [suspended, resume] = useState<Filter>();
  const shown: Properties = suspended ? { ...props, repair: "resume", filter: suspended } : props;
  return <Confirmation key={shown.repair} {...shown} resume={resume} />;
}

type Resume = (filter: Filter) => void;

function Confirmation({ repair, filter, close, resume }: Properties & { resume: Resume }) {
  const { action, about, scope } = texts[repair];
  const { data, error } = useLoaded((signal) => affected(filter, repair, signal), [filter], {
    live: false,
  });
  const [planned, setPlanned] = useState<Batch[]>([]);
  const needsPlan = repair === "migrate" || repair === "move";
  const hasAny = !!data && data.count > 0;
  const batches = hasAny && !needsPlan ? [{ ...data, body: { filter: data.filter } }] : planned;
  // If one batch is rejected, a second attempt must not repeat those before it.
  const started = useRef(new Map<Batch, string>()).current;
  const [recounted, setRecounted] = useState(new Map<Filter, number>());
  const countOf = (batch: Batch) => recounted.get(batch.body.filter) ?? batch.count;
  const rejectGrowth = async () => {
    const grown: [Filter, number][] = [];
    for (const batch of batches.filter((one) => !started.has(one))) {
      const now = await matching(batch.body.filter);
      if (now.count > countOf(batch)) grown.push([now.filter, now.count]);
    }
    if (grown.length === 0) return;
    setRecounted(new Map([...recounted, ...grown]));
    throw new Error(
      `More instances match now. Confirm the new number, or narrow the filter to at most ${number(PINNED_MAX)} instances.`,
    );
  };
  const submit = async () => {
    await rejectGrowth();
    for (const batch of batches) {
      if (!started.has(batch)) started.set(batch, await begin(repair, batch));
    }
    const [key, second] = started.values();
    if (mayOpen("operations")) go(second ? "/operations" : `/operations/${key}`);
  };
  const count = batches.reduce((sum, batch) => sum + countOf(batch), 0);
  const isMore = batches.some((batch) => batch.isMore);
  const title = `${action} ${count > 0 ? amount({ count, isMore }) : "instances"}`;
  return (
    <Dialog
      title={title}
      action={title}
      isDanger={repair === "cancel"}
      isReady={count > 0}
      submit={submit}
      close={close}
    >
      <Failure error={error} />
      {!data && !error && <p class="muted">Counting…</p>}
      {hasAny && <p>{about} Instances started since this count are not included.</p>}
      {data && <Skipped {...data} scope={scope} resume={resume} />}
      {hasAny && recounted.size === 0 && <Versions {...data} />}
      {data?.isPart && (
        <p class="notice">
          Instances of further versions are {needsPlan ? "skipped" : "included, but not listed"}.
        </p>
      )}
      {hasAny && needsPlan && <Plan repair={repair} versions={data.versions} change={setPlanned} />}
      {count > 0 && hasPreview(repair) && <Preview repair={repair} batches={batches} />}
    </Dialog>
  );
}

/** `1 instance`, `1,203 instances`, `more than 10,000 instances`. */
const amount = ({ count, isMore }: Total, noun = "instance") =>
  `${isMore ? "more than " : ""}${counted(count, noun)}`;

function Skipped({
  count,
  skipped,
  suspended,
  scope,
  resume,
}: Affected & { scope: string; resume: Resume }) {
  if (count > 0 && skipped === 0 && !suspended?.count) return null;
  return (
    <p class="notice">
      {skipped > 0 && `${counted(skipped, "instance is", "instances are")} skipped. `}
      {scope}{" "}
      {!!suspended?.count && mayBatch("resume") && (
        <button type="button" class="plain" onClick={() => resume(suspended.filter)}>
          Resume {amount(suspended, "suspended instance")}…
        </button>
      )}
    </p>
  );
}

function Versions({ versions }: Affected) {
  return (
    <ul class="versions">
      {versions.map(({ key, name, version, count, isMore }) => (
        <li key={key}>
          <span>
            {name} <span class="muted">v{version}</span>
          </span>
          <span class="number">
            {number(count)}
            {isMore && "+"}
          </span>
        </li>
      ))}
    </ul>
  );
}
