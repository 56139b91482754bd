// Puts the replay together: the choice of runs, the selection, printing, and the link to the page's charts.
//
// The page and the replay exchange events on `document`. The replay sends "ekssim:time" whenever its time changes,
// and follows "ekssim:seek" and "ekssim:choose".

class Player {
  /** @param {HTMLElement} root @param {Run[]} runs */
  constructor(root, runs) {
    this.root = root;
    this.runs = runs;
    /** @type {Stage[]} */
    this.stages = [];
    this.controls = new Controls(root, (ms) => this.show(ms));
    this.first = find(root, "#rp-run", HTMLSelectElement);
    this.second = find(root, "#rp-compare", HTMLSelectElement);
    this.grouped = find(root, "#rp-grouped", HTMLInputElement);
    const options = runs.map((run, index) => h("option", { value: index }, run.label));
    render(this.first, options);
    render(this.second, h("option", { value: "" }, "nothing"), options);
    find(root, ".rp-runs", HTMLElement).hidden = runs.length < 2;
    render(find(root, ".rp-legend-items", HTMLElement), drawLegend());

    for (const select of [this.first, this.second]) select.addEventListener("change", () => this.showChosenRuns(this.controls.ms));
    this.grouped.addEventListener("change", () => {
      for (const run of runs) run.isGrouped = run.replay.is_aggregated || this.grouped.checked;
      this.showChosenRuns(this.controls.ms);
    });
    root.addEventListener("keydown", (event) => {
      if (event.key === "Escape") this.stages.forEach((stage) => this.select(stage, null));
    });
    document.addEventListener("ekssim:seek", ({ detail }) => this.follow(detail.seconds, detail.replication));
    document.addEventListener("ekssim:choose", ({ detail }) => {
      this.first.value = String(detail.run);
      this.showChosenRuns(peakMoment(runs[detail.run], interestOf));
    });
    addEventListener("resize", () => this.show(this.controls.ms));
    addEventListener("beforeprint", () => this.drawKeyFrames());
    this.showChosenRuns(peakMoment(runs[0], interestOf));
  }

  /** @param {number} ms */
  showChosenRuns(ms) {
    if (this.second.value === this.first.value) this.second.value = "";
    for (const option of this.second.options) option.disabled = option.value === this.first.value;
    const runs = [this.first.value, this.second.value].filter(Boolean).map((index) => this.runs[Number(index)]);
    this.grouped.disabled = runs.every((run) => run.replay.is_aggregated);
    this.grouped.checked = (runs.find((run) => !run.replay.is_aggregated) ?? runs[0]).isGrouped;
    find(this.root, ".rp-grouping", HTMLElement).hidden = this.grouped.disabled || !runs.some((run) => run.isLarge);
    // The answer has the one figure for an outage, so that of this run is only the heading's tooltip.
    const heading = find(this.root, "#rp-heading", HTMLElement);
    heading.title = runs.length === 1 ? [runs[0].focus?.text, runs[0].result].filter(Boolean).join("; ") : "";
    render(heading, runs.length === 1 ? "Replay of one run" : "Replay");
    const service = this.stages.map((stage) => stage.selected).find((key) => key?.startsWith("service:"));
    const parent = find(this.root, ".rp-stages", HTMLElement);
    parent.replaceChildren();
    this.stages = runs.map((run) => new Stage(parent, run, { select: this.select.bind(this), seek: (to) => this.controls.seek(to) }));
    for (const stage of this.stages) stage.selected = service ?? null;
    this.controls.setRuns(runs);
    this.controls.seek(ms);
  }

  /** @param {number} ms */
  show(ms) {
    for (const stage of this.stages) stage.show(ms);
    const { replication, variant } = this.stages[0].run.replay.run;
    document.dispatchEvent(new CustomEvent("ekssim:time", { detail: { seconds: ms / 1000, replication, variant } }));
  }

  /** A service is selected in both runs of a comparison, anything else only in its own. @param {Stage} origin @param {string | null} key */
  select(origin, key) {
    for (const stage of this.stages) {
      stage.selected = stage === origin || key?.startsWith("service:") ? key : null;
      stage.show(this.controls.ms);
    }
  }

  /** Seeks to a time that was clicked elsewhere on the page, in that replication if it has a replay. @param {number} seconds @param {number} [replication] */
  follow(seconds, replication) {
    const index = this.runs.findIndex(({ replay }) => replay.run.variant === null && replay.run.replication === replication);
    const ms = Math.ceil(seconds * 1000);
    if (index >= 0 && this.runs[index] !== this.stages[0].run) {
      this.first.value = String(index);
      this.showChosenRuns(ms);
    } else {
      this.controls.seek(ms);
    }
  }

  /** Paper cannot play, so it gets the key moments of the chosen runs. */
  drawKeyFrames() {
    const parent = find(this.root, ".rp-frames", HTMLElement);
    parent.replaceChildren();
    const { run: first } = this.stages[0];
    for (const ms of keyMoments(first, peakMoment(first, interestOf))) {
      for (const { run } of this.stages) {
        const stage = new Stage(parent, run);
        render(stage.element("moment"), [formatClock(ms), relativeTime(run, ms)].filter(Boolean).join(", "));
        stage.show(ms);
      }
    }
  }
}

// The page's own script comes later, and has to hear the first "ekssim:time".
document.addEventListener("DOMContentLoaded", () => {
  /** @type {EmbeddedRun[]} */
  const embedded = JSON.parse(find(document, "#rp-data", HTMLScriptElement).text);
  const root = find(document, "#replay", HTMLElement);
  root.hidden = false;
  new Player(root, embedded.map(prepareRun));
});
