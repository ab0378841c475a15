"""The keys of the status view. `BINDINGS` decides what a key does, and what the footer and the help say about it."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from mesh.api.bodies.core import JobAction
from mesh.control.client import Client
from mesh.lazy.dataclasses import dataclass
from mesh.model.status import JobStatus, NodeState, NodeStatus
from mesh.ui.status import actions
from mesh.ui.status.actions import KeyAction
from mesh.ui.status.notes import Explanation, Urgency
from mesh.ui.status.screens.base import ALL_ROWS
from mesh.ui.status.screens.events import EventsScreen
from mesh.ui.status.screens.help import HelpScreen
from mesh.ui.status.screens.job import JobScreen
from mesh.ui.status.screens.log import LogScreen
from mesh.ui.status.screens.machine import MachineScreen
from mesh.ui.status.screens.overview import OverviewScreen
from mesh.ui.status.screens.problems import ProblemsScreen
from mesh.ui.status.screens.shots import ShotScreen, ShotsScreen
from mesh.ui.status.screens.sites import SitesScreen
from mesh.ui.status.screens.viewed_job import ViewedJob
from mesh.ui.status.state import TextPrompt, ViewState

Effect = Callable[[], object]
Offer = Callable[[ViewState], Effect | None]
"""Returns what a key would do now, or None if it does not apply."""

_KEY_NAMES = {
    "up": "↑",
    "down": "↓",
    "left": "←",
    "right": "→",
    "page-up": "PgUp",
    "page-down": "PgDn",
    "home": "Home",
    "end": "End",
    "escape": "Esc",
    "\n": "Enter",
    "\t": "Tab",
    "\f": "Ctrl-L",
    " ": "Space",
}


@dataclass(frozen=True, slots=True)
class KeyBinding:
    keys: tuple[str, ...]
    label: str
    """For the footer. If it is empty, only the help lists the key."""
    help: str
    offer: Offer
    pair: str = ""
    """The footer's name for this key together with its opposite."""

    @property
    def names(self) -> list[str]:
        return [_KEY_NAMES.get(key, key) for key in self.keys]


def press(state: ViewState, key: str) -> None:
    state.message = None
    if key == "\f" or (state.unconfirmed is None and state.prompt is None):
        offers = (binding.offer(state) for binding in ALL_BINDINGS if key in binding.keys)
        if effect := next(filter(None, offers), None):
            effect()
    elif state.unconfirmed is not None:
        action, state.unconfirmed = state.unconfirmed, None
        if key.lower() == "y":
            state.request(action, is_confirmed=True)
    elif state.prompt is not None:
        _type(state, state.prompt, key)


def footer_keys(state: ViewState) -> list[tuple[str, str]]:
    """Return the name and label of each key that applies now. The last two are those for help and for quitting."""
    offered = [
        (binding.pair or binding.names[0], binding.label)
        for binding in ALL_BINDINGS
        if binding.label and binding.offer(state)
    ]
    return offered if state.subject else [("↑↓", state.screen.ARROWS), *offered]


def _type(state: ViewState, prompt: TextPrompt, key: str) -> None:
    if key in ("\n", "\t", "up", "down"):
        state.prompt = None
        prompt.on_enter(prompt.text)
        return
    if key == "escape":
        state.prompt, prompt.text = None, ""
    elif key == "\b":
        prompt.text = prompt.text[:-1]
    elif len(key) == 1 and key.isprintable():
        prompt.text += key
    prompt.on_change(prompt.text)


def _always(effect: Callable[[ViewState], object]) -> Offer:
    return lambda state: partial(effect, state)


def _move(rows: int = 0, pages: int = 0) -> Offer:
    return _always(lambda state: state.screen.move(state.farm, rows + pages * state.screen.page_rows))


def _switch_list(state: ViewState) -> Effect | None:
    screen = state.screen
    return partial(screen.switch_list, state.farm) if isinstance(screen, OverviewScreen) else None


def _back(state: ViewState) -> Effect | None:
    if state.screen.filter:
        return partial(state.screen.set_filter, "")
    return state.screens.pop if len(state.screens) > 1 else None


def _deselect(state: ViewState) -> Effect | None:
    return state.screen.deselect if isinstance(state.screen, OverviewScreen) else None


def _open(state: ViewState) -> Effect | None:
    subject = state.subject
    if subject is None or not isinstance(state.screen, OverviewScreen | SitesScreen):
        return None
    if isinstance(subject, NodeStatus):
        return lambda: state.open(MachineScreen(subject.node))
    return lambda: state.open(JobScreen(ViewedJob(subject.job)))


def _open_shot(state: ViewState) -> Effect | None:
    screen = state.screen
    if not isinstance(screen, ShotsScreen) or not (shot := screen.selected):
        return None
    return lambda: state.open(ShotScreen(screen.viewed, shot))


def _show_shots(state: ViewState) -> Effect | None:
    if isinstance(state.screen, ShotsScreen | ShotScreen):
        return None
    return lambda: state.open(ShotsScreen())


def _compare(state: ViewState) -> Effect | None:
    screen = state.screen
    if not isinstance(screen, ShotsScreen | ShotScreen) or screen.viewed.is_comparing:
        return None
    return screen.viewed.compare


def _log(state: ViewState) -> Effect | None:
    screen, subject = state.screen, state.subject
    if isinstance(subject, NodeStatus) and subject.activities:
        work = subject.activities[0]
        return lambda: state.open(LogScreen(ViewedJob(work.job, work.frame)))
    if not isinstance(subject, JobStatus) or subject.request_state or isinstance(screen, LogScreen):
        return None
    return lambda: state.open(
        LogScreen(screen.job if isinstance(screen, JobScreen) else ViewedJob(subject.job))
    )


def _filter(state: ViewState) -> Effect | None:
    screen = state.screen
    prompt = TextPrompt(
        "Filter", screen.set_filter, lambda _text: screen.select_match(state.farm), screen.filter
    )
    return partial(setattr, state, "prompt", prompt) if screen.HAS_FILTER else None


def _viewed_job(state: ViewState) -> ViewedJob | None:
    """Return the job whose frames can be selected now."""
    screen = state.screen
    if isinstance(screen, JobScreen | LogScreen) and screen.job.frame(state.farm) is not None:
        return screen.job
    return None


def _frames(effect: Callable[[ViewState, ViewedJob], object]) -> Offer:
    return lambda state: partial(effect, state, job) if (job := _viewed_job(state)) else None


def _next_problem(state: ViewState) -> Effect | None:
    job = _viewed_job(state)
    if job is None or (frame := job.next_problem()) is None:
        return None
    return partial(job.select, str(frame))


def _ask_for_frame(state: ViewState, job: ViewedJob) -> None:
    def go_to(text: str) -> None:
        if text and not job.select(text):
            state.message = Explanation(f"The job has no frame {text}.", Urgency.ERROR)

    state.prompt = TextPrompt("Frame", on_enter=go_to)


def _job(applies: Callable[[JobStatus], bool], action: Callable[[JobStatus], KeyAction]) -> Offer:
    def offer(state: ViewState) -> Effect | None:
        job = state.subject
        return partial(state.request, action(job)) if isinstance(job, JobStatus) and applies(job) else None

    return offer


def _act(applies: Callable[[JobStatus], bool], action: JobAction) -> Offer:
    return _job(applies, partial(actions.act_on, action=action))


def _priority(step: int) -> Offer:
    return _job(actions.is_unfinished, partial(actions.change_priority, step=step))


def _order(send: actions.SendOrder, *, if_alive: bool | None = None, ask: str = "") -> Offer:
    def offer(state: ViewState) -> Effect | None:
        node = state.subject
        if not isinstance(node, NodeStatus) or if_alive not in (None, node.state is NodeState.ALIVE):
            return None
        return partial(state.request, actions.order(node, send, ask and f"{ask} {node.name}?"))

    return offer


def _fix(state: ViewState) -> Effect | None:
    problems = state.screen.problems(state.farm)
    fixes = actions.runnable_fixes(problems)
    if not fixes:
        return None
    choices = {
        str(number): actions.run_fix(problems[0].subject.id, fix) for number, fix in enumerate(fixes, 1)
    }
    if len(choices) == 1:
        return partial(state.request, choices["1"])

    def choose(text: str) -> None:
        if text in choices:
            state.request(choices[text])
        elif text:
            state.message = Explanation(f"There is no fix {text}.", Urgency.ERROR)

    menu = ", ".join(f"{number} {fix.label}" for number, fix in enumerate(fixes, 1))
    return partial(setattr, state, "prompt", TextPrompt(f"Fix ({menu})", on_enter=choose))


def _help(state: ViewState) -> None:
    if isinstance(state.screen, HelpScreen):
        state.screens.pop()
        return
    sections = {
        title: [(" ".join(binding.names), binding.help) for binding in bindings if binding.help]
        for title, bindings in BINDINGS.items()
    }
    state.open(HelpScreen(sections))


# fmt: off
BINDINGS: dict[str, tuple[KeyBinding, ...]] = {
    "Moving": (
        KeyBinding(("up", "k"), "", "Select the previous row, or scroll up.", _move(-1)),
        KeyBinding(("down", "j"), "", "Select the next row, or scroll down.", _move(1)),
        KeyBinding(("page-up",), "", "Move up by a page.", _move(pages=-1)),
        KeyBinding(("page-down", " "), "", "Move down by a page.", _move(pages=1)),
        KeyBinding(("home", "g"), "", "Go to the start.", _move(-ALL_ROWS)),
        KeyBinding(("end", "G"), "", "Go to the end.", _move(ALL_ROWS)),
        KeyBinding(("\t",), "", "Switch between machines and jobs.", _switch_list),
        KeyBinding(("\n",), "open", "Open the selected job, machine or shot.", _open),
        KeyBinding(("\n",), "open", "", _open_shot),
        KeyBinding(("escape",), "back", "Clear the filter, go back, or clear the selection.", _back),
        KeyBinding(("escape",), "", "", _deselect),
    ),
    "Frames": (
        KeyBinding(("l",), "log", "Show the log of a frame.", _log),
        KeyBinding(("left",), "", "Select the previous frame.", _frames(lambda _state, job: job.step(-1))),
        KeyBinding(("right",), "frame", "Select the next frame.", _frames(lambda _state, job: job.step(1)), "←→"),
        KeyBinding(("n",), "next problem", "Select the next frame that failed or looks wrong.", _next_problem),
        KeyBinding(("#",), "", "Select a frame by its number.", _frames(_ask_for_frame)),
    ),
    "Problems": (
        KeyBinding(("x",), "fix", "Run a fix of the selected job, machine or problem, after you confirm.", _fix),
        KeyBinding(("P",), "", "Show all problems with their fixes.", _always(lambda state: state.open(ProblemsScreen()))),
    ),
    "Shots": (
        KeyBinding(("C",), "compare", "Compare the shots with their files again.", _compare),
    ),
    "The selected job": (
        KeyBinding(("p",), "pause", "Pause it.", _act(actions.can_pause, JobAction.PAUSE)),
        KeyBinding(("r",), "resume", "Resume it, if it is paused.", _act(actions.can_resume, JobAction.RESUME)),
        KeyBinding(("r",), "retry", "Retry its failed frames.", _act(actions.can_retry, JobAction.RETRY)),
        KeyBinding(("c",), "cancel", "Cancel it, after you confirm.", _act(actions.is_unfinished, JobAction.CANCEL)),
        KeyBinding(("m",), "move to front", "Move it to the front of its queue.", _job(actions.can_move_to_front, actions.move_to_front)),
        KeyBinding(("+",), "priority", "Raise its priority by one.", _priority(1), "+-"),
        KeyBinding(("-",), "", "Lower its priority by one.", _priority(-1)),
    ),
    "The selected machine": (
        KeyBinding(("d",), "drain", "Drain it: it starts no more frames.", _order(Client.drain_machines)),
        KeyBinding(("r",), "resume", "Let it render again.", _order(Client.resume_machines)),
        KeyBinding(("s",), "stop", "Stop its node, after you confirm.", _order(Client.stop_machines, if_alive=True, ask="Stop")),
        KeyBinding(("t",), "restart", "Restart its node, after you confirm.", _order(Client.restart_machines, if_alive=True, ask="Restart")),
        KeyBinding(("w",), "wake", "Wake it, if it is off.", _order(Client.wake_machines, if_alive=False)),
    ),
    "Everywhere": (
        KeyBinding(("/",), "filter", "Filter the lists, the events or a log.", _filter),
        KeyBinding(("F",), "film", "Show the film: compare this machine's shots, and list them.", _show_shots),
        KeyBinding(("S",), "sites", "Show the sites, their relays and their links.", _always(lambda state: state.open(SitesScreen(state.seen_relays)))),
        KeyBinding(("E",), "events", "Show the latest events in full.", _always(lambda state: state.open(EventsScreen()))),
        KeyBinding(("b",), "busy", "Mark this machine as busy, so that it does not render.", _always(lambda state: state.request(actions.MARK_BUSY))),
        KeyBinding(("f",), "free", "Let this machine render again.", _always(lambda state: state.request(actions.MARK_FREE))),
        KeyBinding(("\f",), "", "Draw the screen again.", _always(lambda state: setattr(state, "must_repaint", True))),
        KeyBinding(("?",), "keys", "Show or close this list.", _always(_help)),
        KeyBinding(("q",), "quit", "Quit. Rendering continues.", _always(lambda state: setattr(state, "has_quit", True))),
    ),
}
# fmt: on
ALL_BINDINGS = tuple(binding for bindings in BINDINGS.values() for binding in bindings)
"""If several have the same key, the first that applies is used."""
