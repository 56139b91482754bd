// One run on the page: its caption, counts, diagram, details, services and events.

/** The caption has at most this many sentences. */
const CAPTION_SENTENCES = 3;

class Stage {
  /**
   * @param {Element} parent
   * @param {Run} run
   * @param {{select: (stage: Stage, key: string | null) => void, seek: (ms: number) => void}} [actions]
   */
  constructor(parent, run, actions) {
    this.run = run;
    this.root = find(document.importNode(find(document, "#rp-stage", HTMLTemplateElement).content, true), ".rp-stage", HTMLElement);
    parent.append(this.root);
    /** The key of the selected item. @type {string | null} */
    this.selected = null;
    /** Identifies what was drawn last, so that most animation frames draw nothing. */
    this.drawn = "";
    this.pastEvents = -1;
    /** @param {string} key */
    const toggle = (key) => actions?.select(this, key === this.selected ? null : key);
    /** @type {FocusGroup} */
    this.diagram = new FocusGroup(this.element("parts"), (key) => {
      toggle(key);
      // The details float at the bottom of the window, and must not cover the selection.
      this.diagram.tabStop?.scrollIntoView({ block: "nearest" });
    });
    this.services = new FocusGroup(this.element("services"), toggle);
    this.events = new FocusGroup(this.element("events"), (key) => actions?.seek(eventMs(run.replay.events[Number(key)])));
    this.element("clear").addEventListener("click", () => {
      (this.selected?.startsWith("service:") ? this.services : this.diagram).tabStop?.focus({ preventScroll: true });
      actions?.select(this, null);
    });
    this.root.classList.toggle("rp-crowded", run.isCrowded);
    this.root.setAttribute("aria-label", run.label);
    render(this.element("title"), h("b", {}, run.label), ` replication ${run.replay.run.replication}`, run.result && `, ${run.result}`);
    const scale = run.isGrouped && run.podsPerMark > 1 ? [`One mark stands for up to ${counted(run.podsPerMark, "pod")}.`] : [];
    render(this.element("limits"), [...scale, ...run.replay.limits.map((limit) => explainLimit(limit, run))].join(" "));
  }

  /** @param {string} name */
  element(name) {
    return find(this.root, `.rp-${name}`, HTMLElement);
  }

  /** @param {number} ms */
  show(ms) {
    const changes = partitionPoint(this.run.changes, (change) => change <= ms);
    const state = JSON.stringify([changes, successRates(this.run.replay, ms), this.root.clientWidth, this.selected]);
    if (state === this.drawn) return;
    this.drawn = state;
    const frame = frameAt(this.run, ms);
    const parts = partsAt(frame);
    const description = this.selected === null ? undefined : describeSelection(frame, parts, this.selected);
    const highlight = { key: this.selected, workloads: description?.workloads ? new Set(description.workloads) : null };
    render(this.element("caption"), drawCaption(frame, parts));
    render(this.element("counts"), drawCounts(frame, parts));
    this.element("details").classList.toggle("rp-open", description !== undefined);
    render(this.element("description"), description && [h("b", {}, description.title), description.lines.map((line) => h("p", {}, line))]);
    this.diagram.render(drawDiagram(frame, parts, highlight));
    this.services.render(drawServices(frame, highlight));
    const past = eventsUntil(frame.replay, frame.ms).length;
    const hasNewEvents = past !== this.pastEvents;
    this.pastEvents = past;
    if (hasNewEvents) this.events.render(drawEvents(frame.replay, past));
    drawWires(this.element("diagram"), frame, parts);
    if (hasNewEvents) this.revealCurrentEvent();
  }

  /** Scrolls the list, but not the page, and not while the reader is using the list. */
  revealCurrentEvent() {
    const list = this.events.root;
    const current = list.querySelector("[aria-current]") ?? list.firstElementChild;
    if (!(current instanceof HTMLElement) || list.matches(":focus-within")) return;
    list.scrollTop = current.offsetTop - list.clientHeight / 2;
    this.events.remember(current);
  }
}

/** @param {Frame} frame @param {Part[]} parts */
function drawCaption(frame, parts) {
  const problems = problemsAt(frame, parts).slice(0, CAPTION_SENTENCES);
  const latest = eventsUntil(frame.replay, frame.ms).at(-1);
  const normal = frame.pods.length > 0 ? "All pods are running, and all nodes are Ready." : "No pods are running.";
  return [
    h("b", {}, problems.join(" ") || normal),
    h("span", {}, latest ? `Latest event, at ${formatClock(Math.floor(latest.first / 1e6))}: ${eventText(latest)}` : "No events yet."),
  ];
}

/** @param {Frame} frame @param {Part[]} parts */
function drawCounts(frame, parts) {
  const { replay, ms, nodes, pods } = frame;
  const { desired, serving } = replicasAt(replay, [...replay.workloads.keys()], ms);
  const pending = total(pods.filter((pod) => pod.state.is_pending));
  const ready = total(nodes.filter((node) => node.state.is_ready));
  const down = servicesDown(frame).length;
  const { requests, api } = successRates(replay, ms);
  const members = parts.filter((part) => part.icon === "etcd");
  const running = members.filter((part) => part.state !== "down").length;
  /** @param {string} name @param {string} label @param {number | undefined} rate */
  const rateTile = (name, label, rate) => drawTile(name, label, rate === undefined ? "–" : formatRate(rate), "", (rate ?? 1) >= NORMAL_RATE);
  const isFailing = api.length > 0 && api[0].rate < NORMAL_RATE;
  return [
    drawTile("serving", "replicas serving", formatCount(serving), `/${formatCount(desired)}`, serving >= desired),
    drawTile("down", "services down", formatCount(down), "", down === 0),
    drawTile("pending", "pods Pending", formatCount(pending), "", pending === 0),
    drawTile("ready", "nodes Ready", formatCount(ready), `/${formatCount(total(nodes))}`, ready === total(nodes)),
    rateTile("api", isFailing ? `API, ${api[0].client}` : "API success", api[0]?.rate),
    replay.series.some(({ name }) => name === "traffic.availability")
      ? rateTile("requests", "request success", requests)
      : members.length > 0 && drawTile("etcd", "etcd members", String(running), `/${members.length}`, running === members.length),
  ];
}

/** @param {string} name @param {string} label @param {string} value @param {string} suffix @param {boolean} isNormal */
function drawTile(name, label, value, suffix, isNormal) {
  const figures = h("span", {}, !isNormal && badge("warn"), h("b", { "data-count": name }, value), suffix);
  return h("li", { class: isNormal ? undefined : "rp-abnormal", title: label }, figures, " ", h("small", {}, label));
}

/** @param {Frame} frame @param {Highlighted} highlight */
function drawServices(frame, highlight) {
  const { run, replay, ms, pods } = frame;
  const down = new Set(servicesDown(frame).map((service) => service.name));
  const podsOf = groupBy(pods, (pod) => pod.workload);
  return run.services.map(({ name, workloads }) => {
    let { desired, serving } = replicasAt(replay, workloads, ms);
    if (workloads.every((workload) => replay.workloads[workload].replicas.length === 0)) {
      // DaemonSets and Jobs have no desired replicas.
      const own = workloads.flatMap((workload) => podsOf.get(workload) ?? []);
      [desired, serving] = [total(own), total(own.filter((pod) => pod.state.status === "running"))];
    }
    /** @type {Tone} */
    let tone = desired === 0 ? "off" : "ok";
    if (serving < desired) tone = serving === 0 ? "bad" : "warn";
    if (down.has(name)) tone = "bad";
    const state = down.has(name) ? "down, " : "";
    const label = `${name}: ${state}${formatCount(serving)} of ${formatCount(desired)} serving`;
    const figures = h("span", {}, `${state}${formatCount(serving)}/${formatCount(desired)}`);
    return selectable(`service:${name}`, highlight, label, {}, badge(tone), h("span", { class: "rp-name" }, name), figures);
  });
}

/** @param {Replay} replay @param {number} past The number of events that have happened. */
function drawEvents(replay, past) {
  if (replay.events.length === 0) return h("p", { class: "quiet" }, "Nothing happens in this run.");
  return replay.events.map((event, index) => {
    const style = [isKeyEvent(event) && "rp-key", index >= past && "rp-future"].filter(Boolean).join(" ");
    const attributes = { type: "button", tabindex: -1, "data-key": index, class: style, "aria-current": index === past - 1 };
    return h("button", attributes, h("time", {}, formatClock(Math.floor(event.first / 1e6))), " ", h("span", {}, eventText(event)));
  });
}
