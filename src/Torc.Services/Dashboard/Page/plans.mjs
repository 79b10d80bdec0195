// Starts a topology change or a repair: checks permissions, shows the plan, asks for confirmation, and waits for the
// cluster to accept the request.

import * as api from "./api.mjs";
import { gauge, icon, nodeErrors, nodeName, permissionMessage, table } from "./components.mjs";
import { ask, close, problem } from "./dialog.mjs";
import { h } from "./dom.mjs";
import { bytes, count, percent, plural, sum } from "./format.mjs";
import { logIn } from "./login.mjs";
import { may, state } from "./state.mjs";

const POLL_MS = 200, POLLS_MAX = 150;

const CHANGES = {
  join: { title: nodes => `Add ${nodes.join(", ")}`, submitLabel: "Start the join", style: ".primary" },
  leave: { title: nodes => `Decommission node ${nodes.join(", ")}`, submitLabel: "Start decommissioning",
    style: ".danger", note: "A node that has left cannot rejoin with its data." },
  remove: {
    title: nodes => `Remove node ${nodes.join(", ")}`, submitLabel: "Remove permanently", style: ".danger",
    note: "The cluster stops waiting for this node's data, and the node cannot rejoin with it. "
      + "Remove a node only if it is permanently lost.",
  },
  replace: {
    title: ([old, address]) => `Replace node ${old} with ${address}`, submitLabel: "Start the replacement",
    style: ".danger",
    note: "The old node cannot rejoin with its data. Replace a node only if it is permanently lost.",
  },
};

/** Runs the dialogs for a change, given as torc's arguments, such as ["leave", "2"]. Returns whether it started. */
export async function start([verb, ...targets]) {
  const permissions = verb === "repair" ? ["torc.repair|start"]
    : [...(verb === "cancel" ? [] : ["plan"]), verb, "request"].map(name => `torc.cluster|${name}`);
  for (let missing; (missing = permissions.find(permission => !may(permission)));) {
    if (!await logIn(permissionMessage(missing)))
      return false;
  }
  const title = CHANGES[verb]?.title(targets) ?? (verb === "repair" ? "Repair all replicas" : "Cancel the change");
  try {
    return await (verb === "repair" ? repair(title) : verb === "cancel" ? cancel(title) : change(title, verb, targets));
  } catch (error) {
    await ask(title,
      problem(error instanceof api.ResponseError ? error.message
        : "The node did not respond. The operation may have started, so check before you try again."));
    return false;
  }
}

async function change(title, verb, targets) {
  const { submitLabel, style, note } = CHANGES[verb], words = [verb.toUpperCase(), ...targets];
  let plan = await api.run("TORC.CLUSTER", "PLAN", ...words), hasPlanChanged = false;
  do {
    const notes = [hasPlanChanged && "The cluster has changed. This is the updated plan.", ...plan.warnings, note]
      .filter(Boolean).map(text => h("p.note.warning", icon("warning"), text));
    if (!await ask(title, [planView(plan), notes, equivalentCommand([verb, ...targets])], submitLabel, style))
      return false;
    const confirmedPlan = JSON.stringify([plan.nodes, plan.warnings]);
    plan = await api.run("TORC.CLUSTER", "PLAN", ...words);
    hasPlanChanged = confirmedPlan !== JSON.stringify([plan.nodes, plan.warnings]);
  } while (hasPlanChanged);
  return awaitDecision((await api.run("TORC.CLUSTER", ...words)).request);
}

function planView({ copies, replicas, partitions, bytes: size, nodes }) {
  const max = Math.max(...nodes.flatMap(([, , , before, after]) => [before, after]), 1);
  return [
    h("p", copies === 0 ? "No data will be copied."
      : `${count(copies)} of ${count(replicas)} replicas will be copied (${percent(copies / replicas)}): `
        + `about ${bytes(size)}, in ${plural(partitions, "partition")}.`),
    table(["Node", "#Before", "#After", "#Receives"], nodes.map(([id, address, role, before, after, received]) =>
      [[h("span.strong", nodeName(id)), role !== "normal" && [" ", h("span.small", role)],
        h("span.small.below", address)], gauge(count(before), before / max), gauge(count(after), after / max),
        count(received)])),
  ];
}

function equivalentCommand(words) {
  return h("p.small", "Equivalent command: ", h("code", `torc ${words.join(" ")}`));
}

async function cancel(title) {
  return await ask(title,
    [h("p", "Partitions that have already moved stay where they are, and moves in progress are rolled back."),
      equivalentCommand(["cancel"])], "Cancel the change", ".danger") !== null
    && awaitDecision(await api.run("TORC.CLUSTER", "CANCEL"));
}

async function awaitDecision(request) {
  for (let poll = 0; poll < POLLS_MAX; poll++) {
    const [outcome, text] = await api.run("TORC.CLUSTER", "REQUEST", `${request}`);
    if (outcome === "refused")
      throw new api.ResponseError(200, text);
    if (outcome === "decided") {
      close();
      return true;
    }
    await new Promise(resolve => setTimeout(resolve, POLL_MS));
  }
  throw new api.ResponseError(200,
    "The voters have not decided yet. The change may still start, so check before you try again.");
}

async function repair(title) {
  const up = state.cluster.nodes.filter(node => node.state !== "down"), down = state.cluster.nodes.length - up.length;
  const plan = [
    h("p", "Each node compares its replicas with the others and fetches any missing data. "
      + `This covers ${count(sum(up, node => node.partitions))} replicas with ${bytes(sum(up, node => node.bytes))}.`),
    table(["Node", "#Replicas", "#Data"],
      up.map(node => [h("span.strong", nodeName(node.id)), count(node.partitions), bytes(node.bytes)])),
    down > 0 && h("p.note.warning", icon("warning"), `Skipping ${plural(down, "unreachable node")}.`),
    equivalentCommand(["repair"]),
  ];
  if (!await ask(title, plan, "Start the repair"))
    return false;
  const answers = await api.runOnAll("TORC.REPAIR", "START"), started = answers.filter(answer => !answer.error).length;
  if (started < answers.length)
    await ask(title, [h("p", `The repair started on ${started} of ${answers.length} nodes.`), nodeErrors(answers)]);
  close();
  return started > 0;
}
