// Decision tables and requirement graphs, drawn by dmn-js. A part of its own, since most views need
// none.

import "dmn-js/dist/assets/diagram-js.css";
import "dmn-js/dist/assets/dmn-js-shared.css";
import "dmn-js/dist/assets/dmn-js-drd.css";
import "dmn-js/dist/assets/dmn-js-decision-table.css";
import "dmn-js/dist/assets/dmn-js-literal-expression.css";
import "dmn-js/dist/assets/dmn-js-boxed-expression.css";
import "dmn-js/dist/assets/dmn-font/css/dmn-embedded.css";
import "./decision.css";
import Viewer from "dmn-js";

/** A decision that is shown. */
export interface ShownDecision {
  /** Marks the rules with these ids, and no others. */
  markRules: (ids: readonly string[]) => void;
  close: () => void;
}

const DMN_13 = "https://www.omg.org/spec/DMN/20191111/";

interface DecisionView {
  id: string;
  type: string;
  element: { id?: string };
}

/** dmn-js reads only DMN 1.3. Tables and expressions of other versions differ only in namespace. */
const asDmn13 = (xml: string) =>
  xml
    .replace(/https?:\/\/www\.omg\.org\/spec\/DMN\/\d+\/(dmn\w*\.xsd|MODEL\/)/g, `${DMN_13}MODEL/`)
    .replace(/https?:\/\/www\.omg\.org\/spec\/DMN\/\d+\/DMNDI\//g, `${DMN_13}DMNDI/`);

/** Shows the table or expression of a decision. */
export async function showDecision(
  container: HTMLElement,
  xml: string,
  decision: string,
): Promise<ShownDecision> {
  // Unpositioned, so that the mark of bpmn.io stays in sight below a table that scrolls.
  const viewer = new Viewer({ container, position: "static" });
  await viewer.importXML(asDmn13(xml), { open: false });
  const views: DecisionView[] = viewer.getViews();
  const view =
    views.find((one) => one.element.id === decision && one.type !== "drd") ??
    views.find((one) => one.type === "drd");
  if (!view) {
    viewer.destroy();
    throw new Error("Only decision tables and literal expressions can be displayed.");
  }
  let marked = new Set<string>();
  const mark = () => {
    const isOwn = viewer.getActiveView()?.element.id === decision;
    for (const cell of container.querySelectorAll<HTMLElement>("[data-row-id]")) {
      cell.classList.toggle("matched-rule", isOwn && marked.has(cell.dataset.rowId ?? ""));
    }
  };
  viewer.on("views.changed", () => {
    if (viewer.getActiveView()?.type === "drd")
      viewer.getActiveViewer().get("canvas").zoom("fit-viewport", "auto");
    // The library gives the numbers of the rules no heading.
    const heading = document.createElement("span");
    heading.className = "hidden";
    heading.textContent = "Rule";
    container.querySelector("th.index-column:empty")?.append(heading);
    mark();
  });
  await viewer.open(view);
  return {
    markRules: (ids) => {
      marked = new Set(ids);
      mark();
      const rule = container.querySelector(".matched-rule")?.getBoundingClientRect();
      const frame = container.getBoundingClientRect();
      // `scrollIntoView` would move the page too.
      if (rule) container.scrollTop += rule.top - frame.top - frame.height / 2;
    },
    close: () => viewer.destroy(),
  };
}
