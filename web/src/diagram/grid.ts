// Gives each node of a process its own cell: flows lead to the right unless they close a loop, the
// longest path is one row, and branches lie below it.

export interface Node {
  next: Node[];
  /** The targets of the node's boundary events, which never continue its row. */
  exceptional: Node[];
  column: number;
  row: number;
}

/** Nodes without flows, such as event subprocesses, fill rows of this length at the bottom. */
const LOOSE_PER_ROW = 6;

const successors = (node: Node) => [...node.next, ...node.exceptional];

/** Sets `column` and `row`, which must be 0. */
export function arrange(nodes: Node[]): void {
  const targets = new Set(nodes.flatMap(successors));
  const isLoose = (node: Node) => !targets.has(node) && successors(node).length === 0;
  const roots = [...nodes.filter((node) => !targets.has(node) && !isLoose(node)), ...targets];
  const height = assignRows(roots, assignColumns(roots));
  for (const [index, node] of nodes.filter(isLoose).entries()) {
    node.column = index % LOOSE_PER_ROW;
    node.row = height + Math.floor(index / LOOSE_PER_ROW);
  }
}

/** Returns the length of the longest path from each node. */
function assignColumns(roots: Node[]): Map<Node, number> {
  const lengths = new Map<Node, number>();
  const seen = new Set<Node>();
  const forward: [Node, Node][] = [];
  const visit = (node: Node) => {
    if (seen.has(node)) return;
    seen.add(node);
    for (const next of successors(node)) visit(next);
    // A successor without a length is still being visited, so the flow to it closes a loop.
    for (const next of successors(node)) if (lengths.has(next)) forward.push([node, next]);
    lengths.set(node, 1 + Math.max(0, ...node.next.map((next) => lengths.get(next) ?? 0)));
  };
  roots.forEach(visit);
  for (const [from, to] of forward.reverse()) to.column = Math.max(to.column, from.column + 1);
  return lengths;
}

/** Returns the number of rows. */
function assignRows(roots: Node[], lengths: Map<Node, number>): number {
  const placed = new Set<Node>();
  const rows: { left: number; right: number }[][] = [];
  const continuation = (node: Node) =>
    node.next
      .filter((next) => !placed.has(next) && next.column > node.column)
      .sort((one, other) => (lengths.get(other) ?? 0) - (lengths.get(one) ?? 0))[0];
  const placePath = (first: Node, left: number, top: number) => {
    if (placed.has(first)) return;
    const path: Node[] = [];
    for (let node: Node | undefined = first; node; node = continuation(node)) path.push(node);
    const last = path.at(-1) ?? first;
    // The cells from the split to the join stay free for the flows.
    const right = Math.max(last.column, ...last.next.map((join) => join.column - 1));
    let row = top;
    while (rows[row]?.some((taken) => taken.left <= right && left <= taken.right)) row++;
    rows[row] = [...(rows[row] ?? []), { left, right }];
    for (const node of path) {
      node.row = row;
      placed.add(node);
    }
    // Later branches come first, so that earlier ones pass below them instead of crossing them.
    for (const node of path.reverse()) {
      for (const next of successors(node).filter(({ column }) => column > node.column))
        placePath(next, node.column, row + 1);
    }
  };
  for (const root of roots) placePath(root, root.column, rows.length);
  return rows.length;
}
