// Lays out the architecture: one column for each zone, crossed by the control plane and the VPC.

/** The rows of the diagram's grid, from the top. */
const ROW = { zones: 1, plane: 2, servers: 3, endpoint: 4, gap: 5, vpc: 6, network: 7, paths: 8, nodes: 9, databases: 10, end: 11 };

/** The zones that hold anything at some time of the run. @param {Replay} replay */
function shownZones(replay) {
  const { balancers, servers, etcd_members: members } = replay.control_plane;
  const placed = [...balancers, ...servers, ...members.flatMap(({ states }) => states.map(([, state]) => state))];
  return replay.zones.flatMap(({ name, in_cluster }, zone) => {
    const hasDatabase = replay.databases.some(({ instances }) => instances.includes(name));
    return in_cluster || hasDatabase || placed.some((object) => object.zone === zone) ? zone : [];
  });
}

/** @param {Frame} frame @param {Part[]} parts @param {Highlighted} highlight */
function drawDiagram(frame, parts, highlight) {
  const zones = shownZones(frame.replay);
  const clients = parts.filter((part) => part.icon === "client").map((part) => drawPart(part, highlight));
  const regional = parts.filter((part) => part.icon === "database" && part.zone === undefined).map((part) => drawPart(part, highlight));
  return [
    clients.length > 0 && h("div", { class: "rp-strip rp-clients" }, h("b", {}, "API clients"), clients),
    h(
      "div",
      { class: "rp-grid", style: `--zones: ${zones.length}` },
      drawBoundaries(frame),
      zones.map((zone, column) => drawZone(frame, zone, column, parts.filter((part) => part.zone === zone), highlight)),
    ),
    drawUnscheduled(frame, highlight),
    regional.length > 0 && h("div", { class: "rp-strip" }, h("b", {}, "Other dependencies"), regional),
  ];
}

/** The boxes that cross all zones. @param {Frame} frame */
function drawBoundaries({ replay, ms }) {
  const access = valueAt(replay.network.access, ms);
  const etcd = valueAt(replay.control_plane.etcd, ms);
  /** @param {string} name @param {boolean | undefined} isOn */
  const endpoint = (name, isOn) => {
    const state = `${name} endpoint ${isOn ? "on" : "off"}${access?.is_updating ? ", updating" : ""}`;
    return h("span", { class: "rp-state" }, badge(access?.is_updating ? "busy" : isOn ? "ok" : "off"), state);
  };
  const alarm = etcd && (!etcd.has_quorum ? "no etcd quorum" : etcd.is_out_of_space && "etcd out of space");
  return [
    h("div", { class: "rp-boundary rp-plane", style: `grid-row: ${ROW.plane} / ${ROW.gap}` }),
    h("div", { class: "rp-boundary rp-vpc", style: `grid-row: ${ROW.vpc} / ${ROW.end}` }),
    h("div", { class: `rp-endpoint${access?.public ? "" : " rp-disabled"}`, style: `grid-row: ${ROW.endpoint}` }),
    h(
      "div",
      { class: "rp-boundary-name", style: `grid-row: ${ROW.plane}` },
      h("b", { class: "rp-plane" }, "EKS control plane"),
      endpoint("public", access?.public),
      alarm && h("span", { class: "rp-state rp-alarm" }, badge("bad"), alarm),
    ),
    h("div", { class: "rp-boundary-name", style: `grid-row: ${ROW.vpc}` }, h("b", { class: "rp-vpc" }, "Your VPC"), endpoint("private", access?.private)),
  ];
}

/** @param {Frame} frame @param {number} zone @param {number} column @param {Part[]} parts @param {Highlighted} highlight */
function drawZone(frame, zone, column, parts, highlight) {
  const { name, states } = frame.replay.zones[zone];
  const state = valueAt(states, frame.ms) ?? { status: "up" };
  const { word, tone } = ZONE_STATUS[state.status];
  /** @param {Part["icon"]} kind */
  const slot = (kind) => h("div", { class: `rp-slot rp-slot-${kind}` }, parts.filter((part) => part.icon === kind).map((part) => drawPart(part, highlight)));
  /** @param {keyof typeof ROW} row @param {Child[]} children */
  const cell = (row, ...children) => h("div", { class: `rp-cell rp-row-${row}`, style: `grid-area: ${ROW[row]} / ${column + 2}` }, children);
  return h(
    "div",
    { class: "rp-zone", role: "group", "aria-label": `Zone ${name}: ${word}` },
    h("div", { class: `rp-zone-box rp-is-${tone}`, style: `grid-area: 1 / ${column + 2} / -1` }),
    cell(
      "zones",
      h("b", {}, name),
      state.status !== "up" && h("span", { class: `rp-state rp-flag rp-${tone}` }, badge(tone), word),
      state.is_shifted_away && h("span", { class: "rp-state rp-flag rp-warn" }, badge("off"), "shifted away"),
    ),
    cell("servers", slot("api"), slot("etcd")),
    cell("endpoint", slot("nlb")),
    cell("network", slot("eni"), slot("lb"), slot("nat")),
    cell("paths", slot("path")),
    cell("nodes", drawNodes(frame, zone, highlight)),
    cell("databases", slot("database")),
  );
}

/** @param {Part} part @param {Highlighted} highlight */
function drawPart(part, highlight) {
  const picture = part.icon === "path" ? badge(part.tone) : h("span", { class: "rp-picture" }, icon(part.icon), badge(part.tone));
  const text = h("span", { class: "rp-text" }, part.name && h("b", {}, part.name, part.suffix && h("i", {}, part.suffix)), h("span", {}, part.state));
  const attributes = { class: `rp-part rp-part-${part.icon} rp-is-${part.tone}` };
  return selectable(part.key, highlight, `${part.title}: ${part.state}`, attributes, picture, text);
}

/** Every symbol of the diagram with its meaning. */
function drawLegend() {
  /** @type {[Tone, string][]} */
  const tones = [["ok", "healthy"], ["leader", "leader or primary"], ["busy", "in progress"], ["warn", "degraded"], ["bad", "down"], ["off", "not in use"]];
  /** @param {string} kind @param {string} text */
  const wire = (kind, text) => h("span", {}, h("svg", { class: "rp-sample", "aria-hidden": true }, h("path", { class: `rp-wire rp-wire-${kind}`, d: "M0 6H24" })), text);
  return [
    h("p", {}, h("b", {}, "Pods"), POD_ORDER.map((status) => h("span", {}, h("i", { class: `rp-pod rp-pod-${status}` }), POD_STATUS[status]))),
    h("p", {}, h("b", {}, "Paths to the API"), wire("public", "public"), wire("private", "private"), wire("closed", "unreachable")),
    h("p", {}, h("b", {}, "Components"), tones.map(([tone, text]) => h("span", {}, badge(tone), text))),
  ];
}
