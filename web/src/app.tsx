// The console: which address shows which view.

import "./app.css";
import "./shell.css";
import "./tasks.css";
import "./instance.css";
import "./processes.css";
import "./lists.css";
import "./charts.css";
import "./identity.css";
import "./play.css";
import "./filters.css";
import "./home.css";
import "./cards.css";
import { type FunctionComponent, render } from "preact";
import { useState } from "preact/hooks";
import { Guard } from "./access/guard.tsx";
import { RightsLoader } from "./api/me.ts";
import { listen, useLoaded } from "./live.ts";
import { followLinks, type Place, usePlace } from "./router.ts";
import { Shell } from "./shell.tsx";
import { loadStyles } from "./ui/part.ts";
import { Empty, Failure, Title } from "./ui/parts.tsx";
import { acceptDrops } from "./views/deploy/files.ts";
import { homeView } from "./views/home/index.tsx";
import { incidentViews } from "./views/incidents/index.tsx";
import { instancesView } from "./views/instances/index.tsx";
import { signInView } from "./views/sign-in.tsx";

/** A view gets its place: the path behind its name, and the query. */
export type View = FunctionComponent<{ place: Place }>;

/** A view that is loaded on demand, to keep the first load small. */
function later(name: string, styles?: "cluster"): View {
  const load = async () =>
    (await Promise.all([import("./model.tsx"), styles && loadStyles(styles)]))[0];
  return (properties) => {
    const { data, error } = useLoaded(load, [], { live: false });
    const Loaded = data?.views[name];
    return Loaded ? <Loaded {...properties} /> : <Failure error={error} />;
  };
}

/** `NAME` shows all of a kind; `NAME/`, if there is one, what the next part of the path names. */
const views: Record<string, View> = {
  "instances/": later("instances/"),
  ...homeView,
  ...incidentViews,
  ...instancesView,
  operations: later("operations"),
  search: later("search"),
  processes: later("processes"),
  deploy: later("deploy"),
  tasks: later("tasks"),
  decisions: later("decisions"),
  expressions: later("expressions"),
  backups: later("backups", "cluster"),
  cluster: later("cluster", "cluster"),
  identity: later("identity"),
  forms: later("forms"),
  variables: later("variables"),
  audit: later("audit"),
  workers: later("workers"),
  messages: later("messages"),
  timers: later("timers"),
  ...signInView,
};

function App() {
  const place = usePlace();
  const name = place.path[0] ?? "";
  const names = place.path[1] ? [`${name}/`, name] : [name];
  const found = names.find((one) => Object.hasOwn(views, one));
  const View = found === undefined ? undefined : views[found];
  const [loaded, setLoaded] = useState<number | Error>(0);
  // Renders the view again when the commands that it may offer change.
  const [, roleChanged] = useState(false);
  const view = View ? <View place={place} /> : <NotFound />;
  if (name === "sign-in") return <Shell>{view}</Shell>;
  return (
    <Shell roleChanged={roleChanged}>
      <RightsLoader changed={setLoaded} />
      {loaded instanceof Error ? (
        <Unavailable error={loaded} />
      ) : (
        loaded > 0 && <Guard place={place}>{view}</Guard>
      )}
    </Shell>
  );
}

function Unavailable({ error }: { error: Error }) {
  return (
    <>
      <Title>Your permissions cannot be loaded</Title>
      <Failure error={error} />
    </>
  );
}

function NotFound() {
  return (
    <>
      <Title>Page not found</Title>
      <Empty title="There is no page at this URL.">
        <a href="/">Go to the home page</a>
      </Empty>
    </>
  );
}

const root = document.getElementById("app");
if (root) {
  followLinks();
  listen();
  acceptDrops();
  render(<App />, root);
}
