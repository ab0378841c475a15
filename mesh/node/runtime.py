"""Runs a node under trio: performs the effects of the state machines with sockets, disks and processes.

`feed` is the only entry point. Every datagram, message, timer and result becomes an event for the core,
and the returned effects are started immediately, in order. All decisions are made by the state machines.
"""

from __future__ import annotations

import logging
import random
import secrets
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager, ExitStack
from functools import partial
from itertools import count

import trio
from cryptography import x509

from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.engines.launch import node_environment
from mesh.gossip import events as gossip
from mesh.gossip.keyring import (
    KeyForgotten,
    KeyInUse,
    KeyLearned,
    OlderKeys,
    RotateKey,
)
from mesh.identity.certificates import is_signed
from mesh.identity.identity import Identity
from mesh.model.ids import Boot, NodeId
from mesh.net.discovery.advertised import AdvertisedAddress
from mesh.net.discovery.beacons import FINGERPRINT_SIZE, Beacon, Beacons, ReceivedBeacon
from mesh.net.discovery.interfaces import subnet_of
from mesh.net.links.acceptor import MemberCheck
from mesh.net.services.admin_requests import AdminEndpoint
from mesh.net.services.join_endpoint import JoinEndpoint
from mesh.net.services.reachability import ReachabilityEndpoint
from mesh.net.transport.endpoint import Endpoint
from mesh.net.transport.websocket import WebSocket
from mesh.node.dispatcher import EffectDispatcher
from mesh.node.machines.factory import make_core
from mesh.node.machines.timers import TimerQueue
from mesh.node.membership.admission import Admission
from mesh.node.membership.credentials import Credentials, news_of
from mesh.node.membership.directory import Directory
from mesh.node.membership.gossip_signer import GossipSigner
from mesh.node.membership.local_member import LocalMember, is_void, kept_statements, root_of
from mesh.node.membership.renewal import CertificateRenewer
from mesh.node.membership.rights import NodeRights
from mesh.node.membership.statements import rotation
from mesh.node.membership.trust import Trust
from mesh.node.monitoring.event_log import EventLog
from mesh.node.monitoring.event_messages import EventFormatter
from mesh.node.monitoring.internal_errors import InternalErrors
from mesh.node.monitoring.progress import ProgressSmoother
from mesh.node.monitoring.revision import Revision
from mesh.node.network.isolation import IsolationDetector
from mesh.node.network.monitor import POLL_SECONDS, NetworkMonitor
from mesh.node.network.reachability import ReachabilityProber
from mesh.node.network.routing import Routing
from mesh.node.network.transport import Transport
from mesh.node.orders.agent import OrderAgent
from mesh.node.presence.announcer import Announcer
from mesh.node.presence.metadata import NodeMetadata
from mesh.node.presence.suspend import SuspendDetector
from mesh.node.rendering.engine_discovery import EngineDiscovery
from mesh.node.rendering.executor import RenderExecutor
from mesh.node.rendering.installed import Installed, why_withheld, withheld
from mesh.node.rendering.keep_awake import keep_awake
from mesh.node.storage.blob_waiters import BlobWaiters
from mesh.node.storage.data_folder import remembered_peers
from mesh.node.storage.order_file import load_orders
from mesh.node.storage.stores import Stores
from mesh.roster import roster
from mesh.sched import events as sched
from mesh.sched.notifications import JobDropped, JobUnreadable
from mesh.sites import events as sites
from mesh.system import resources
from mesh.wire.codec import BadMessage
from mesh.wire.effects import (
    Address,
    BlobFailed,
    BlobReady,
    MessageReceived,
    TimerFired,
    Together,
)
from mesh.wire.messages import decode
from mesh.wire.roster import RosterNews, Statement

logger = logging.getLogger(__name__)

KEYS_SECONDS = 60
"""Interval between checks of the key files."""

SCENES_SECONDS = 10
"""Interval between cleanups of unpacked scenes."""

WAKE_SECONDS = 5.0
"""Suspends shorter than this are ignored."""


class Node:
    """A node and all its components. Create it, then call `run` once."""

    def __init__(
        self,
        config: NodeConfig,
        paths: Paths,
        identity: Identity,
        boot: Boot,
        endpoint: Endpoint,
        known: Sequence[Address],
        resources: ExitStack,
    ) -> None:
        """`known` lists addresses to contact until a member answers. `resources` closes the stores after
        the node has stopped."""
        self._rng = random.Random(secrets.randbits(64))
        self.config = config
        self.paths = paths
        self.me = identity.node_id
        self.boot = boot
        self.stopping = trio.Event()
        self.listeners: list[Callable[[object], None]] = []
        """Called with every event that the node is fed, and with every notification of its state machines."""
        self.before_leaving: list[Callable[[], Awaitable[None]]] = []
        """Awaited before the node stops in order."""
        self.revision = Revision()
        self.blob_waiters = BlobWaiters(self.feed)
        advertised_address = AdvertisedAddress(
            listen=config.listen, bound=endpoint.hosts, port=endpoint.port, others=known
        )
        self._known = tuple(each for each in known if each != advertised_address.address)

        # Each step uses the components that the earlier steps created.
        self._create_presence()
        self._create_trust(identity)
        self._create_machines(boot, advertised_address.address)
        self._create_monitoring()
        self._create_rendering(resources)
        self._create_network(endpoint)
        self._create_membership()
        self._create_discovery(endpoint.port, advertised_address)
        self._dispatcher = EffectDispatcher(
            self._transport, self._timers, self.disk, self.rendering, self.prober, self._notice
        )

    def _create_presence(self) -> None:
        """Find the installed engines, and describe this node."""
        self._withheld = withheld(unconfined=self.config.unconfined, settings=self.config.engines)
        self._engine_discovery = EngineDiscovery(
            settings=self.config.engines, without=self._withheld, offer=self._offer
        )
        self.presence = NodeMetadata(self.config, self._engine_discovery.installed)

    def _create_trust(self, identity: Identity) -> None:
        """Load the keys and the roster, which determine who is a member."""
        self.credentials = Credentials(identity)
        self.roster = roster.Roster(
            roster.RosterConfig(),
            root_of(identity),
            kept_statements(identity),
            self._others,
            is_signed,
            self._rng,
            self._features,
        )
        self.trust = Trust(
            root=root_of(identity),
            standing=lambda: self.roster.standing,
            format1_issuer=identity.format1_issuer,
        )
        self.rights = NodeRights(lambda: self.identity, self.trust)
        self._keys = GossipSigner(identity, self.trust)

    def _create_machines(self, boot: Boot, address: Address) -> None:
        """Create the state machines, their timers, and the lookups that read their state."""
        self.core = make_core(
            self.config,
            self.identity,
            boot,
            address=address,
            meta=self.presence.meta(),
            keys=self._keys,
            rights=self.rights,
            trust=self.trust,
            roster=self.roster,
            saved_orders=load_orders(self.paths.home, self.identity.fingerprint),
            survive=self._survive,
            rng=self._rng,
        )
        self.directory = Directory(
            self.me,
            name=self.config.name,
            membership=self.core.membership,
            jobs=self.core.scheduler.views,
            trust=self.trust,
        )
        self.routing = Routing(site=self.config.site, membership=self.core.membership, reach=self.core.reach)
        self._timers = TimerQueue(lambda tokens: self.feed(Together(tuple(map(TimerFired, tokens)))))

    def _create_monitoring(self) -> None:
        """Create the event log and the components that report to users."""
        self.event_log = EventLog()
        self._internal_errors = InternalErrors(self.event_log, self.directory.node_name)
        self.progress = ProgressSmoother()
        self.event_formatter = EventFormatter(
            self.event_log,
            node_name=self.directory.node_name,
            author=self.directory.author,
            job_name=self.directory.job_name,
            buckets=self.directory.buckets,
        )

    def _create_rendering(self, resources: ExitStack) -> None:
        """Open the stores, and create the executor and the announcer of its activity."""
        self._stores = Stores(
            self.paths,
            cache=self.config.cache,
            resources=resources,
            event_log=self.event_log,
            feed=self.feed,
            room_changed=self._on_room,
            fingerprint=self.identity.fingerprint,
        )
        self.disk = self._stores.disk
        self.rendering = RenderExecutor(
            self.disk,
            spool=self.paths.spool,
            threads=self.config.render_threads,
            environment=node_environment(self.paths, self.config.engines),
            engines=self._engine_discovery.installed,
            answer=self.feed,
            warn=self.event_formatter.warn,
            rendered=self.presence.rendered,
            cancelled=self.core.scheduler.views.cancelled,
            room=self._stores.room,
        )
        self._announcer = Announcer(
            self.presence,
            self.core,
            self._engine_discovery,
            self.rendering,
            self._stores,
            self.credentials,
            self.revision,
            self.feed,
            has_closed_link=self.routing.has_closed_link,
        )
        self.orders = OrderAgent(
            self.core,
            self.paths.home,
            self.identity.fingerprint,
            self._announcer,
            self.rendering,
            self.event_log,
            self.directory.node_name,
            self.feed,
        )

    def _create_network(self, endpoint: Endpoint) -> None:
        """Create the connections to other nodes, and the endpoints that serve their requests."""
        admission = Admission(
            identity=lambda: self.identity,
            roster=self.roster,
            say=self.say,
            admins=self.directory.admins,
            talk=self._talk,
            peers=self.directory.peers_for_joiner,
        )
        self.prober = ReachabilityProber(
            identity=lambda: self.identity,
            port=endpoint.port,
            advertised=self.config.listen.advertise,
            directions=self.routing.to,
            talk=self._talk,
            proxies=self.config.site.proxies_to,
            feed=self.feed,
            event_log=self.event_log,
            name=self.directory.node_name,
        )
        self._transport = Transport(
            self.identity,
            endpoint,
            self.credentials,
            join_endpoint=JoinEndpoint(lambda: self.identity, admission.ask),
            admin_endpoint=AdminEndpoint(
                identity=lambda: self.identity, admit=admission.admit, is_admitted=admission.may_renew
            ),
            reachability_endpoint=ReachabilityEndpoint(
                identity=lambda: self.identity, reached=self.prober.reached, directions=self.routing.to
            ),
            gate=MemberCheck(
                belongs=self.trust.belongs, dismissal=self.trust.dismissal, dismissed=self._dismissed
            ),
            disk=self.disk,
            routing=self.routing,
            withheld=self.core.scheduler.views.withheld,
            feed=self.feed,
        )

    def _create_membership(self) -> None:
        """Create the components that keep this node's own membership current."""
        self._renewer = CertificateRenewer(
            identity=lambda: self.identity,
            is_void=lambda: is_void(self.identity, self.roster.standing),
            admins=self.directory.admins,
            talk=self._talk,
            adopt=self._adopt,
            event_log=self.event_log,
            rng=self._rng,
        )
        self.local_member = LocalMember(
            self.credentials,
            self.event_log,
            cut=self._transport.drop_all,
            renew=self._renewer.look_now,
            out=self.stopping.set,
        )

    def _create_discovery(self, port: int, advertised_address: AdvertisedAddress) -> None:
        """Create the components that find peers and follow network changes."""
        self._beacons = Beacons(config=self.config.discovery, beacon=self._beacon(port), on_heard=self._hear)
        self.network_monitor = NetworkMonitor(
            identity=self.paths.identity,
            known=self._known,
            membership=self.core.membership,
            advertised_address=advertised_address,
            isolation=IsolationDetector(self.config, port=port, known=self._known),
            event_log=self.event_log,
            revision=self.revision,
            waiting=self.core.scheduler.views.leaves_to_others,
            moved=self._move,
            found_at=self.core.reach.found_at,
        )

    @property
    def identity(self) -> Identity:
        """The current identity. It changes when keys or certificates are renewed."""
        return self.credentials.identity

    @property
    def transport(self) -> Transport:
        return self._transport

    # --- lifecycle ------------------------------------------------------------------------------------

    async def run(self, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Run until `stopping` is set or the task is cancelled."""
        async with trio.open_nursery() as nursery:
            await nursery.start(self.disk.run)
            await nursery.start(self.rendering.run)
            await nursery.start(self._transport.run)
            nursery.start_soon(self._timers.run)
            nursery.start_soon(self._stores.run)
            self._begin()
            nursery.start_soon(self._beacons.serve)
            nursery.start_soon(self._every_second)
            nursery.start_soon(self._look_around)
            nursery.start_soon(self._renewer.run)
            nursery.start_soon(self._engine_discovery.run)
            nursery.start_soon(self.prober.run)
            nursery.start_soon(self.orders.run, self.leave)
            if self.config.keep_awake:
                nursery.start_soon(
                    keep_awake, self.rendering.is_working, partial(self.event_log.warn, "may-sleep")
                )
            task_status.started()
            await self.stopping.wait()
            nursery.cancel_scope.cancel()

    def _begin(self) -> None:
        if self._withheld:
            self.event_log.warn("unconfined", why_withheld(self._withheld, self.paths.config_file))
        with self.event_formatter.silent():
            self.feed(sched.Restore(tuple(self._stores.restored())))
            self.feed(self.presence.capacity())
            self.feed(roster.Today(time.time_ns() // 1_000_000))
            self.local_member.settle(self.roster.standing, self.roster.statements)
            self.feed(roster.Start())
            self.feed(sched.Removed(frozenset(self.roster.standing.removed)))
            self.orders.start()
            address = self.network_monitor.address
            self.feed(sites.Start(address, self.config.site.path, subnet_of(address[0])))
            self.feed(gossip.Start())
            self.feed(OlderKeys(tuple(key.number for key in self.identity.gossip_keys[1:])))
            self.feed(sched.Start(time.time_ns() // 1_000_000, bool(remembered_peers(self.paths.identity))))
        if self._known:
            self.feed(gossip.Heard(self._known, keep=True))

    def _beacon(self, port: int) -> Beacon:
        identity = self.identity
        return Beacon(
            identity.fingerprint[:FINGERPRINT_SIZE],
            self.me,
            port,
            identity.mesh_name,
            self.config.name,
            admits=identity.can_issue,
        )

    async def _hear(self, news: ReceivedBeacon) -> None:
        self.feed(gossip.Heard((news.address,), news.beacon.node))

    def _move(self, address: Address) -> None:
        """Handle a change of network. Peers now reach this node at `address`."""
        self._transport.redial()
        self.feed(gossip.Moved(address))
        self.feed(sites.Moved(address, subnet_of(address[0])))
        self._beacons.again()

    def _talk(self, node: NodeId, path: str) -> AbstractAsyncContextManager[WebSocket]:
        return self._transport.talk(node, path)

    def _features(self, node: NodeId) -> int:
        return self.core.membership.features(node)

    def _others(self) -> tuple[NodeId, ...]:
        return self.core.membership.others()

    def say(self, statement: Statement, *rest: Statement) -> None:
        """Add statements signed by an admin to the roster, which replicates them to every node."""
        self.feed(roster.Say(statement, rest))

    def _dismissed(self, by: NodeId, proof: bytes) -> None:
        """Handle a peer's claim that this node was removed. The roster accepts it only if an admin signed
        it."""
        try:
            message = decode(proof, len(proof))
        except BadMessage:
            return
        if isinstance(message, RosterNews):
            self.feed(MessageReceived(by, message))

    def rotate_key(self) -> int:
        """Create and distribute a new mesh key, and return its number. Raises NotIssuer."""
        key = self.identity.next_mesh_key()
        self.feed(RotateKey(news_of(key)))
        self.say(rotation(self.identity, key.number))
        return key.number

    def _adopt(self, certificate: x509.Certificate, issuer: x509.Certificate) -> None:
        """Save and use a renewed certificate. Raises OSError if it cannot be saved."""
        self.credentials.renew(certificate, issuer)
        self._keys.use(self.identity)
        self._transport.use(self.identity)
        self.feed(gossip.Vouched())

    async def leave(self) -> None:
        """Hand back unfinished work, announce the departure, and stop."""
        self.feed(sched.Leave())
        await self.wind_down()
        self.feed(gossip.Leave())
        await self.stopping.wait()

    async def wind_down(self) -> None:
        """Let the services that run beside the node complete what they have begun."""
        for finish in self.before_leaving:
            await finish()

    # --- events in, effects out -----------------------------------------------------------------------

    def feed(self, event: object) -> None:
        """Pass an event to the state machines and start the resulting effects.

        Never blocks and never raises. An internal error drops only the event or effect that caused it.
        """
        effects = []
        with self._internal_errors.survived(event):  # reached only if a machine's recovery fails too
            effects = self.core.handle(event, trio.current_time())
        for effect in effects:
            with self._internal_errors.survived(effect):
                self._dispatcher.carry_out(effect)
        self._tell_listeners(event.events if isinstance(event, Together) else (event,))

    def _tell_listeners(self, events: Sequence[object]) -> None:
        for event in events:
            try:
                for listener in self.listeners:
                    listener(event)
            except Exception as error:  # noqa: BLE001 - any bug must cost only this event
                self._survive(error, event)

    def survived(self, of: object) -> AbstractContextManager[None]:
        """Report an exception in the block as an internal error, and continue."""
        return self._internal_errors.survived(of)

    def _survive(self, error: Exception, of: object) -> None:
        self._internal_errors.survive(error, of)

    def _on_room(self) -> None:
        self._announcer.room_changed()

    def _offer(self, engines: Sequence[Installed]) -> None:
        self._announcer.offer(engines)

    def _notice(self, news: object) -> None:
        self._tell_listeners((news,))
        match news:
            case BlobReady() | BlobFailed():
                self.blob_waiters.settle(news)
                return
            case JobUnreadable():
                self._stores.unreadable(news)
            case gossip.Greet(address=address) | sites.DialNeighbour(address=address):
                self.prober.greet(address)
                return
            case gossip.LeftMesh():
                self.stopping.set()
            case roster.RosterChanged():
                self.local_member.notice(news)
            case KeyLearned() | KeyInUse() | KeyForgotten():
                self.credentials.notice(news)
            case gossip.MemberDown(node=node):
                self._transport.drop(node)
            case gossip.MemberMoved(node=node):
                self._transport.follow(node)
            case sites.ReachChanged():
                self.prober.tell(news)
                self._transport.keep(news.via)
                self._announcer.reached(news)
            case JobDropped(job=job):
                self.progress.forget(job)
        self.orders.notice(news)
        self.network_monitor.notice(news)
        self.event_formatter.tell(news)
        self.revision.bump()

    # --- housekeeping ---------------------------------------------------------------------------------

    async def _every_second(self) -> None:
        suspend = SuspendDetector(trio.current_time)
        for second in count(1):
            await trio.sleep(1)
            if second % KEYS_SECONDS == 1 and self.local_member.look_at_keys():
                self.revision.bump()
            if second % SCENES_SECONDS == 0:
                self.rendering.keep_scenes(self.core.scheduler.views.open_scenes())
                resources.give_memory_back()
            if second % 3600 == 0:
                self.feed(roster.Today(time.time_ns() // 1_000_000))
            asleep = suspend.asleep()
            if asleep > WAKE_SECONDS:
                self.event_log.say("woke", f"this machine slept for {asleep:.0f} s")
                self.feed(gossip.Woke())
                self.feed(sched.Woke(asleep))
            with self._internal_errors.survived(self._announcer):
                self._announcer.look()

    async def _look_around(self) -> None:
        while True:
            await trio.sleep(POLL_SECONDS)
            with self._internal_errors.survived(self.network_monitor):
                await self.network_monitor.look()
