"""The live machine of one node. It passes each event to the role that it concerns, and then advances all roles."""

from __future__ import annotations

from mesh.live import events as ev
from mesh.live.context import LiveContext, LiveEffect
from mesh.live.pictures import LivePicture
from mesh.live.receiving import PictureReceiver
from mesh.live.relay import SumsRelay
from mesh.live.sending import PictureSender
from mesh.live.viewer.session import ViewerSession
from mesh.live.worker import LiveWorker
from mesh.model.ids import NodeId
from mesh.model.live_status import MAX_SESSIONS
from mesh.wire.base import Message
from mesh.wire.effects import MessageReceived, Notify, SendFailed, TimerFired
from mesh.wire.live import (
    BandVerdict,
    LiveBand,
    LiveEnd,
    LiveId,
    LiveMerge,
    LiveOffer,
    LiveReceipt,
    LiveTask,
    LoanReport,
    PictureLabel,
    PictureRole,
)


class Live:
    """The state machine for live views. It sets no timer and sends nothing while this node has no part in any session."""

    def __init__(self, me: NodeId, farm: ev.LiveFarm) -> None:
        self._context = context = LiveContext(me, farm)
        self._sender = PictureSender(context)
        self._receiver = PictureReceiver(context, self._verdict_for)
        self._worker = LiveWorker(context, self._sender)
        self._relay = SumsRelay(context, self._sender)
        self.sessions: dict[int, ViewerSession] = {}
        """The sessions for which this node is the viewer, by number. The caller opens no more than `MAX_SESSIONS`."""
        self.presence = ev.LivePresence()

    def handle(self, event: object, now: float) -> list[LiveEffect]:
        """Apply an event, advance all roles, and return the effects.

        Messages and pictures between this node's own roles are delivered before it returns.
        """
        context = self._context
        context.now = max(context.now, now)
        self._dispatch(event)
        self._advance()
        while context.loopback or self._sender.local:
            while context.loopback:
                self._on_message(context.me, context.loopback.popleft())
            if self._sender.local:
                picture = self._sender.local.popleft()
                if self._verdict_for(context.me, picture.label) is BandVerdict.TAKEN:
                    self._on_picture(context.me, picture)
            self._advance()
        presence = ev.LivePresence(
            tuple(session.notice for session in self.sessions.values()), self._worker.lent_to
        )
        if presence != self.presence:
            self.presence = presence
            context.out.append(Notify(presence))
        effects, context.out = context.out, []
        return effects

    def check(self) -> None:
        assert len(self.sessions) <= MAX_SESSIONS
        self._worker.check()
        for session in self.sessions.values():
            session.check()

    def _dispatch(self, event: object) -> None:
        """Pass an event to the role that it concerns. An event for a session that has ended is ignored."""
        context = self._context
        match event:
            case MessageReceived(sender, message):
                self._on_message(sender, message)
            case SendFailed(to, LiveBand() as band):
                self._sender.on_send_failed(to, band)
            case SendFailed(to, LiveOffer() | LiveTask() as order) if session := self._own_session(
                order.session
            ):
                session.loans.on_send_failed(to, order.loan)
            case TimerFired(token):
                context.timer_fired(token)
            case ev.SetScene(number) if number in self.sessions:
                self.sessions[number].replace_scene(event)
            case ev.SetScene(number):
                self.sessions[number] = ViewerSession(context, self._sender, event)
            case ev.ChangeView(number) if number in self.sessions:
                self.sessions[number].change(event)
            case ev.ClientPolled(number) if number in self.sessions:
                self.sessions[number].keep_alive()
            case ev.CloseSession(number) if number in self.sessions:
                self.sessions.pop(number).close()
            case ev.BatchWorkStarted():
                self._worker.reconsider()
            case ev.FarmChanged():
                self._worker.reconsider()
                for open_session in self.sessions.values():
                    open_session.loans.review_soon()
            case _ if isinstance(event, ev.RendererEvent):
                self._worker.on_renderer(event)

    def _on_message(self, sender: NodeId, message: Message) -> None:
        """Pass a message to the role that it concerns. Only a session's viewer may give orders to workers and relays."""
        match message:
            case LiveOffer() if sender == message.session.viewer:
                self._worker.on_offer(message)
            case LiveTask() if sender == message.session.viewer:
                self._worker.on_task(message)
            case LiveEnd() if sender == message.session.viewer:
                self._worker.on_end(message.session)
            case LiveMerge() if sender == message.session.viewer:
                self._relay.on_merge(message)
            case LoanReport() if session := self._own_session(message.session):
                session.on_report(sender, message)
            case LiveReceipt():
                self._sender.on_receipt(sender, message)
            case LiveBand() if picture := self._receiver.on_band(sender, message):
                self._on_picture(sender, picture)

    def _own_session(self, session: LiveId) -> ViewerSession | None:
        """Return the session if it is open and this node is its viewer."""
        return self.sessions.get(session.number) if session.viewer == self._context.me else None

    def _verdict_for(self, sender: NodeId, label: PictureLabel) -> BandVerdict:
        """Ask the role that would receive a picture whether it wants it: the worker, the relay or the viewer."""
        viewer = label.session.viewer
        if label.role is PictureRole.NOISY:
            return self._worker.verdict_for(label) if sender == viewer else BandVerdict.UNWANTED
        if viewer != self._context.me and label.role is PictureRole.SUMS:
            return self._relay.verdict_for(sender, label)
        session = self._own_session(label.session)
        return BandVerdict.TAKEN if session and session.wants(sender, label) else BandVerdict.UNWANTED

    def _on_picture(self, sender: NodeId, picture: LivePicture) -> None:
        if picture.role is PictureRole.NOISY:
            self._worker.on_picture(picture)
        elif session := self._own_session(picture.session):
            session.on_picture(sender, picture)
        else:
            self._relay.on_picture(picture)

    def _advance(self) -> None:
        """Close the sessions whose client has gone silent, and let every role do what is due."""
        for number, session in list(self.sessions.items()):
            if self._context.reached(session.expires_at):
                self.sessions.pop(number).close()
            else:
                session.advance()
        self._worker.advance()
        self._relay.advance()
        self._receiver.advance()
        self._sender.advance()
