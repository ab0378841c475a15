"""A simulated farm for live sessions, and a client that checks every picture that it is shown."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace

from mesh.live import events as ev
from mesh.live.pictures import LivePicture
from mesh.live.viewer.session import ViewerSession
from mesh.model.ids import NodeId
from mesh.model.live_status import LiveState, LiveStatus
from mesh.model.live_view import DeltaKind, SceneDelta
from mesh.model.policy import JobPolicy
from mesh.wire.messages import encode
from tools.sim.farm import manifest
from tools.sim.host import Host, place
from tools.sim.live_world import LiveNode, RendererModel, check_picture, view_at
from tools.sim.log import Log
from tools.sim.whole import WholeMesh, whole
from tools.sim.whole_scenarios import start_all

_POLL_SECONDS = 5.0


@dataclass
class LiveMesh:
    mesh: WholeMesh
    models: list[RendererModel]
    workers: set[NodeId]
    """The nodes whose role may not submit."""

    @property
    def now(self) -> float:
        return self.mesh.simulation.now

    def node(self, index: int) -> LiveNode:
        machine = self.mesh.hosts[index].machine
        assert isinstance(machine, LiveNode)
        return machine

    def tell(self, index: int, event: object) -> None:
        self.mesh.simulation.deliver(self.mesh.hosts[index], event)
        self.run(0.0)

    def run(self, seconds: float) -> None:
        self.mesh.simulation.run(self.now + seconds)

    def lent(self) -> list[int]:
        return [index for index in self.mesh.running() if self.node(index).live.presence.lent_to]


def live_mesh(
    seed: int,
    nodes: int,
    log: Log | None,
    check_every: int,
    sites: Sequence[str] = (),
    bucket_seconds: float = 0.5,
) -> LiveMesh:
    """Start the nodes, and wait until they know each other. Every message is encoded, so it must be within its bounds."""
    models, workers = [RendererModel() for _ in range(nodes)], set[NodeId]()
    mesh = whole(
        seed,
        nodes,
        bucket_seconds=bucket_seconds,
        log=log,
        check_every=check_every,
        cast=[place(index, site) for index, site in enumerate(sites)] or None,
        node=lambda at, core, disk: LiveNode(at, core, disk, models[at.index], workers),
        size_of=lambda message: len(encode(message)) if type(message).__name__.startswith("Live") else 0,
    )
    start_all(mesh, nodes)
    return LiveMesh(mesh, models, workers)


@dataclass
class LiveViewer:
    """Opens a session on one node, and polls it for as long as it `is_there`."""

    farm: LiveMesh
    index: int = 0
    number: int = 1
    size: tuple[int, int] = (32, 16)
    policy: JobPolicy = field(default_factory=JobPolicy)
    is_there: bool = True
    is_trusting: bool = False
    """It does not check the pixels, because a hostile worker may send any."""
    shown: list[tuple[float, LivePicture]] = field(default_factory=list)
    _values: dict[str, float] = field(default_factory=dict)
    _expected: dict[int, tuple[float, float]] = field(default_factory=dict)
    _x: float = 0.0

    def __post_init__(self) -> None:
        self.farm.mesh.simulation.on_notify.append(self._watch)
        self.send_scene("scene")
        self._poll()

    @property
    def session(self) -> ViewerSession:
        return self.farm.node(self.index).live.sessions[self.number]

    @property
    def status(self) -> LiveStatus:
        return self.session.status("")

    def send_scene(self, name: str) -> None:
        scene = replace(manifest(name, frames=1), submitted_ms=round(self.farm.now * 1000))
        self.farm.mesh.world.disk(self.farm.mesh.hosts[self.index]).blobs[scene.scene_root] = None
        self._values.clear()
        self._send(ev.SetScene(self.number, scene, self.policy))

    def move(self, x: float, samples: int | None = None, denoise: bool | None = None) -> None:
        self._x = x
        self._send(ev.ChangeView(self.number, view_at(x, self.size), (), samples, denoise))

    def edit(self, light: str, value: float) -> None:
        self._values[light] = value
        self._send(
            ev.ChangeView(self.number, deltas=(SceneDelta(DeltaKind.LIGHTS, light, "energy", (value,)),))
        )

    def wait(self, condition: Callable[[LiveStatus], object], limit: float, what: str) -> None:
        deadline = self.farm.now + limit
        while not condition(self.status):
            assert self.farm.now < deadline, f"{what}: {self.status}"
            self.farm.run(0.02)

    def converge(self, limit: float = 30.0) -> LivePicture:
        """Wait until the picture is finished, and check that it is whole."""
        self.wait(lambda status: status.state is LiveState.DONE, limit, "the picture is not finished")
        picture, status = self.shown[-1][1], self.status
        assert (picture.epoch, picture.sums.size, picture.sums.count) == (
            status.epoch,
            self.size,
            status.total,
        )
        return picture

    def _send(self, event: object) -> None:
        self.farm.tell(self.index, event)
        self._expected[self.session.epoch] = self._x, sum(self._values.values())

    def _poll(self) -> None:
        simulation = self.farm.mesh.simulation
        if self.is_there:
            simulation.deliver(self.farm.mesh.hosts[self.index], ev.ClientPolled(self.number))
            simulation.at(self.farm.now + _POLL_SECONDS, self._poll)

    def _watch(self, host: Host, event: object, now: float) -> None:
        if event != ev.SessionChanged(self.number) or host.place.index != self.index:
            return
        session = self.farm.node(self.index).live.sessions.get(self.number)
        picture = session.picture if session else None
        if picture is not None and not (self.shown and self.shown[-1][1] is picture):
            assert not self.shown or self.shown[-1][1].epoch <= picture.epoch, "an older picture came back"
            if not self.is_trusting:
                check_picture(picture, *self._expected[picture.epoch])
            self.shown.append((now, picture))
