// One instance: where it is, what it waits for, what has gone wrong, and how to fix it.

import { useEffect, useRef, useState } from "preact/hooks";
import { may, mayBatch, mayOnInstances } from "../../access/rights.ts";
import { call } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import type { ModelElement } from "../../diagram.ts";
import { useLoaded } from "../../live.ts";
import { address, type Place, refine } from "../../router.ts";
import { Diagram } from "../../ui/diagram.tsx";
import { Copy, Failure, Loading, Title } from "../../ui/parts.tsx";
import { InstanceState } from "../../ui/state.tsx";
import { useTenantOf } from "../../ui/tenant.tsx";
import { Time } from "../../ui/time.tsx";
import { DeleteInstance } from "../deletion.tsx";
import { ElementProperties } from "../play/properties.tsx";
import { RewindDialog } from "../rewind/index.tsx";
import { SkippedWorkers } from "../skipped-workers.tsx";
import { countsOf } from "./counts.ts";
import { type Instance as Data, incidentsOf, takenBy, xmlOf } from "./data.ts";
import { Details } from "./details.tsx";
import { Elements } from "./elements.tsx";
import { useJoins, WaitingJoins, withJoins } from "./joins.tsx";
import { marksOf } from "./marks.ts";
import { Move } from "./move.tsx";
import { Cancel, Migrate, Resume, Suspend } from "./repair.tsx";
import { Restore } from "./restore.tsx";
import { Took } from "./took.tsx";
import { Troubles } from "./troubles.tsx";

/** `/instances/KEY`; `element` and `at` in the query say what is selected. */
const Instance: View = ({ place }) => {
  const key = place.path[1] ?? "";
  return <Page key={key} instance={key} place={place} />;
};

type Open =
  | "move"
  | "migrate"
  | "suspend"
  | "resume"
  | "cancel"
  | "rewind"
  | "restore"
  | "delete"
  | undefined;

function Page({ instance: key, place }: { instance: string; place: Place }) {
  const loaded = useLoaded(
    (signal) => call<Data>("GET", `/process-instances/${encodeURIComponent(key)}`, { signal }),
    [key],
  );
  const instance = loaded.data;
  useTenantOf(instance);
  if (!instance) {
    return (
      <>
        <Title name="Instance">Instance {key}</Title>
        <Failure error={loaded.error} />
        {!loaded.error && <Loading what="the instance" />}
      </>
    );
  }
  return <Shown instance={instance} place={place} />;
}

function Shown({ instance, place }: { instance: Data; place: Place }) {
  const key = instance.processInstanceKey;
  const [model, setModel] = useState<ModelElement[]>([]);
  const [open, setOpen] = useState<Open>();
  const xml = useLoaded(
    () => xmlOf(instance.processDefinitionKey),
    [instance.processDefinitionKey],
    { live: false },
  );
  const hasBodies = model.some((element) => element.isMulti);
  const overview = useLoaded(
    async (signal) => {
      const [counts, taken, incidents] = await Promise.all([
        countsOf(key, hasBodies, signal),
        takenBy(key, signal),
        incidentsOf(key, signal),
      ]);
      const passed = counts.filter((one) => one.completed > 0).map((one) => one.elementId);
      return { counts, taken: [...taken, ...passed], incidents };
    },
    [key, hasBodies, instance.rewindDate, instance.successorProcessInstanceKey],
  );
  const counts = overview.data?.counts;
  const joins = useJoins(instance, model);
  const tokens = withJoins(counts ?? [], joins).map((one) =>
    instance.state === "SUSPENDED" ? { ...one, active: 0, suspended: one.active } : one,
  );
  const marks = marksOf(tokens, model);
  const selected = place.query.get("element") ?? undefined;
  const select = (element: string | undefined, at?: string) => refine({ element, at });
  const [picked, setPicked] = useState<string>();
  const close = () => setOpen(undefined);
  // The form for a move and an element's properties appear at the top of panes that may be scrolled.
  const panes = useRef<HTMLDivElement>(null);
  useEffect(() => {
    panes.current?.firstElementChild?.scrollTo(0, 0);
  }, [open === "move"]);
  useEffect(() => {
    panes.current?.lastElementChild?.scrollTo(0, 0);
  }, [selected]);
  return (
    <>
      <Head instance={instance} open={setOpen} />
      <section class="panel" aria-label="Diagram">
        {xml.data && (
          <Diagram
            xml={xml.data}
            process={instance.processDefinitionId}
            marks={marks}
            isLoading={!overview.data && !overview.error}
            taken={overview.data?.taken ?? []}
            selected={selected}
            onSelect={(element) => {
              setPicked(element);
              select(element);
            }}
            onModel={setModel}
            label="Process diagram. The instance history has the same information."
          >
            <About instance={instance} />
          </Diagram>
        )}
        {!xml.data && !xml.error && <Loading what="the diagram" />}
        {xml.error && (
          <div class="inside">
            <About instance={instance} />
          </div>
        )}
        <Failure error={xml.error ?? overview.error} />
      </section>
      {instance.state === "ACTIVE" && <SkippedWorkers process={instance.processDefinitionId} />}
      <div class="panes instance-panes" ref={panes}>
        <div class="pane">
          {open === "move" && counts && (
            <Move instance={key} model={model} counts={counts} picked={picked} close={close} />
          )}
          <Troubles
            instance={key}
            incidents={overview.data?.incidents}
            model={model}
            select={select}
          />
          <WaitingJoins instance={instance} joins={joins} counts={counts} select={select} />
          <Elements model={model} instance={instance} place={place} select={select} />
        </div>
        <div class="pane">
          {selected && (
            <ElementProperties
              definition={instance.processDefinitionKey}
              id={selected}
              run={{ instance: key, at: place.query.get("at"), taken: overview.data?.taken ?? [] }}
            />
          )}
          <Details instance={instance} place={place} model={model} />
        </div>
      </div>
      {open === "cancel" && <Cancel instance={instance} close={close} />}
      {open === "delete" && <DeleteInstance instance={key} close={close} />}
      {open === "restore" && <Restore instance={key} model={model} close={close} />}
      {open === "rewind" && <RewindDialog filter={{ processInstanceKey: key }} close={close} />}
      {open === "suspend" && <Suspend instance={instance} close={close} />}
      {open === "resume" && <Resume instance={instance} close={close} />}
      {open === "migrate" && <Migrate instance={instance} counts={counts ?? []} close={close} />}
    </>
  );
}

function Head({ instance, open }: { instance: Data; open: (what: Open) => void }) {
  const { processDefinitionId: id, processDefinitionVersion: version } = instance;
  const isRunning = instance.endDate === null;
  const callers = useLoaded(
    async (signal) => {
      if (!instance.parentProcessInstanceKey) return [];
      const path = `/process-instances/${instance.processInstanceKey}/call-hierarchy`;
      const all = await call<{ processInstanceKey: string; processDefinitionName: string }[]>(
        "GET",
        path,
        { signal },
      );
      return all.slice(0, -1);
    },
    [instance.processInstanceKey],
    { live: false },
  );
  const trail = (
    <>
      <a href={address(["processes", id], { version: String(version) })}>Version {version}</a>
      {callers.data?.map((caller) => (
        <span key={caller.processInstanceKey}>
          {" "}
          · called by{" "}
          <a href={address(["instances", caller.processInstanceKey])}>
            {caller.processDefinitionName || caller.processInstanceKey}
          </a>
        </span>
      ))}
    </>
  );
  const isSuspended = instance.state === "SUSPENDED";
  const isActive = isRunning && !isSuspended;
  const mayRestore = may("BACKUP", "READ", "*") && may("BACKUP", "RESTORE", "*");
  const all = [
    ["resume", "Resume", "SUSPEND", isSuspended],
    ["move", "Move token", "MODIFY", isActive],
    ["migrate", "Migrate", "UPDATE", isActive],
    ["rewind", "Rewind…", "MODIFY", mayBatch("rewind", id)],
    ["suspend", "Suspend", "SUSPEND", isActive],
    ["cancel", "Cancel instance", "CANCEL", isRunning],
    ["restore", "Restore", "CREATE", instance.state === "TERMINATED" && mayRestore],
    ["delete", "Delete", "DELETE", !isRunning],
  ] as const;
  const actions = all
    .filter(([, , permission, applies]) => applies && mayOnInstances(permission, id))
    .map(([action, label]) => (
      <button
        key={action}
        type="button"
        class={action === "cancel" || action === "delete" ? "danger" : undefined}
        onClick={() => open(action)}
      >
        {label}
      </button>
    ));
  return (
    <div class="head">
      <Title
        name={`${instance.processDefinitionName || id} ${instance.processInstanceKey}`}
        trail={trail}
        actions={actions.length > 0 && actions}
      >
        {instance.processDefinitionName || id} <InstanceState {...instance} />
      </Title>
    </div>
  );
}

function About({ instance }: { instance: Data }) {
  const link = (text: string, key: string | null | undefined) =>
    key && <a href={address(["instances", key])}>{`${text} ${key}`}</a>;
  return (
    <p class="about">
      <span>
        <span class="key">{instance.processInstanceKey}</span>{" "}
        <Copy text={instance.processInstanceKey} />
      </span>
      {instance.businessId && <span>Business ID {instance.businessId}</span>}
      <span>
        Started <Time at={instance.startDate} />
      </span>
      <span>
        {instance.endDate || instance.state === "SUSPENDED" ? "Duration " : "Running for "}
        <Took from={instance.startDate} to={instance.endDate} />
      </span>
      {instance.rewindDate && (
        <span>
          Rewound <Time at={instance.rewindDate} />
        </span>
      )}
      {link("Continues instance", instance.formerProcessInstanceKey)}
      {link("Continued as instance", instance.successorProcessInstanceKey)}
      {instance.tags.length > 0 && <span>Tags: {instance.tags.join(", ")}</span>}
    </p>
  );
}

export const instanceView = { "instances/": Instance };
