// The namespace `Desk` in the page's JSDoc. `.ci/browser` generates schema.d.ts from schema.json.

import type * as Schema from "./schema.js";

export type * from "./schema.js";
export as namespace Desk;

/** What a request of this type has, besides its `id` and its `type`. */
export type Fields<Type> = Omit<Extract<Schema.Call, { type: Type }>, "id" | "type">;

/** What the server answers to a request of this type. */
export type Result<Type> = Type extends keyof Results ? Results[Type] : null;

/** The schema doesn't pair requests with answers, so this repeats the comments of `Request`. */
interface Results {
  home: Schema.Home;
  next_drill: Schema.Name;
  solution: Schema.Solution;
  cluster: Schema.Cluster;
  keys: Schema.Keys;
  history: Schema.History;
  report: Schema.ExamReport;
  retry: Schema.Name;
  open_terminal: Schema.TerminalInfo;
}
