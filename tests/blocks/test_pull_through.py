"""What a node answers to those that have it pull blocks through, word by word."""

from __future__ import annotations

import random

from mesh.blocks import events as blocks
from mesh.blocks.config import FetchConfig
from mesh.blocks.fetcher import Fetcher
from mesh.blocks.pull_through import KEEPALIVE_SECONDS, MAX_PENDING_PER_REQUESTER, ComingTimer
from mesh.blocks.recipe import BlockRef, digest_of
from mesh.model.ids import Digest, NodeId
from mesh.model.weights import mixed
from mesh.wire.base import Message
from mesh.wire.blocks import BlockData, BlockForm, BlockMissing, BlockRequest, BlocksComing, PullThrough
from mesh.wire.effects import (
    BlobReady,
    DropBlob,
    Fetch,
    MessageReceived,
    Notify,
    Send,
    SendFailed,
    TimerFired,
)

ME, MATE, OTHER, FAR = (NodeId(letter * 32) for letter in (b"a", b"m", b"o", b"f"))
BLOB = digest_of(b"blob")
BLOCK = next(
    digest
    for digest in (digest_of(bytes([number])) for number in range(100))
    if mixed(digest, ME) > max(mixed(digest, MATE), mixed(digest, OTHER))
)
"""One that this node is the agent for."""


class Agent:
    """A fetcher whose site has two more nodes, and another site one."""

    def __init__(self) -> None:
        self.fetcher = Fetcher(ME, FetchConfig(), random.Random(0))
        self.now = 0.0
        for node, site in ((ME, "berlin"), (MATE, "berlin"), (OTHER, "berlin"), (FAR, "paris")):
            self.give(blocks.PeerLocated(node, site))

    def give(self, event: blocks.FetcherEvent) -> list[object]:
        effects: list[object] = [*self.fetcher.handle(event, self.now)]
        self.fetcher.check()
        return effects

    def hear(self, sender: NodeId, message: Message) -> list[object]:
        return self.give(MessageReceived(sender, message))

    def pull(self, asker: NodeId, *digests: Digest) -> list[object]:
        """`asker` wants these, and none is here."""
        wanted = PullThrough(BLOB, digests, (FAR,))
        effects = self.hear(asker, wanted)
        if blocks.ServeBlocks(asker, wanted) not in effects:
            return effects
        return self.give(blocks.BlocksNotFound(asker, wanted))

    def get(self, digest: Digest) -> list[object]:
        """The block comes from afar and is stored."""
        block = BlockData(digest, BlockForm.PLAIN, b"")
        assert any(isinstance(effect, blocks.SaveBlock) for effect in self.hear(FAR, block))
        return self.give(blocks.BlockStored(digest))


def sent(effects: list[object], kind: type[Message]) -> list[tuple[NodeId, Message]]:
    return [
        (one.to, one.message) for one in effects if isinstance(one, Send) and isinstance(one.message, kind)
    ]


def test_what_is_here_is_for_the_disk_to_send() -> None:
    agent = Agent()
    wanted = PullThrough(BLOB, (BLOCK,), (FAR,))
    assert agent.hear(MATE, wanted) == [blocks.ServeBlocks(MATE, wanted)]


def test_what_two_want_is_fetched_once_and_given_to_both() -> None:
    agent = Agent()
    assert sent(agent.pull(MATE, BLOCK), BlockRequest) == [(FAR, BlockRequest((BLOCK,)))]
    assert agent.pull(OTHER, BLOCK) == []
    block = BlockData(BLOCK, BlockForm.PLAIN, b"")
    assert sent(agent.get(BLOCK), BlockData) == [(MATE, block), (OTHER, block)]


def test_what_was_stored_while_the_disk_was_looking_is_not_fetched_again() -> None:
    agent = Agent()
    agent.pull(MATE, BLOCK)
    wanted = PullThrough(BLOB, (BLOCK,), (FAR,))
    agent.get(BLOCK)
    assert agent.give(blocks.BlocksNotFound(OTHER, wanted)) == [blocks.ServeBlocks(OTHER, wanted)]


def test_who_waits_hears_every_second_that_it_is_coming() -> None:
    agent = Agent()
    agent.pull(MATE, BLOCK)
    agent.now = KEEPALIVE_SECONDS
    assert sent(agent.give(TimerFired(ComingTimer())), BlocksComing) == [(MATE, BlocksComing())]
    agent.get(BLOCK)
    agent.now = 2 * KEEPALIVE_SECONDS
    assert agent.give(TimerFired(ComingTimer())) == []


def test_what_cannot_be_had_is_said_at_once() -> None:
    agent = Agent()
    agent.pull(MATE, BLOCK)
    missing = BlockMissing((BLOCK,))
    assert sent(agent.hear(FAR, missing), BlockMissing) == [(MATE, missing)]
    agent.pull(MATE, BLOCK)
    assert sent(agent.give(blocks.PeerDown(FAR)), BlockMissing) == [(MATE, missing)]


def test_nobody_can_have_any_number_of_blocks_pulled_through() -> None:
    agent = Agent()
    digests = [digest_of(number.to_bytes(4, "big")) for number in range(MAX_PENDING_PER_REQUESTER + 10)]
    refused = []
    for start in range(0, len(digests), 64):
        refused += sent(agent.pull(MATE, *digests[start : start + 64]), BlockMissing)
    assert refused == [(MATE, BlockMissing(tuple(digests[MAX_PENDING_PER_REQUESTER:])))]


def test_who_wants_a_blob_that_it_serves_gets_all_of_it() -> None:
    agent = Agent()
    agent.pull(MATE, BLOCK)
    assert blocks.CheckStore(BLOB) in agent.give(Fetch(BLOB, (FAR,)))
    agent.give(blocks.StoreChecked(BLOB, (BlockRef(BLOCK, 0, 5),)))
    assert blocks.CheckStore(BLOB) in agent.get(BLOCK), "is that all of it?"


def test_what_others_wait_for_is_fetched_though_nobody_here_wants_it_any_more() -> None:
    agent = Agent()
    agent.give(Fetch(BLOB, (FAR,), tentative=True))
    agent.give(blocks.StoreChecked(BLOB, (BlockRef(BLOCK, 0, 5), BlockRef(digest_of(b"another"), 0, 5))))
    agent.pull(MATE, BLOCK)
    agent.give(DropBlob(BLOB))
    block = BlockData(BLOCK, BlockForm.PLAIN, b"")
    agent.hear(FAR, block)
    assert sent(agent.give(blocks.BlockStored(BLOCK)), BlockData) == [(MATE, block)]


def test_an_agent_that_cannot_be_reached_is_passed_over() -> None:
    """The next in order is to get the block, and in the end this node gets it itself."""
    agent = Agent()
    digest = next(
        digest
        for digest in (digest_of(bytes([number])) for number in range(100))
        if mixed(digest, MATE) > mixed(digest, OTHER) > mixed(digest, ME)
    )
    wanted = PullThrough(digest, (digest,), (FAR,))
    agent.give(Fetch(digest, (FAR,), (MATE,)))
    assert sent(agent.give(blocks.StoreChecked(digest, (BlockRef(digest),))), PullThrough) == [(MATE, wanted)]
    assert sent(agent.give(SendFailed(MATE, wanted)), PullThrough) == [(OTHER, wanted)]
    assert sent(agent.give(SendFailed(OTHER, wanted)), BlockRequest) == [(FAR, BlockRequest((digest,)))]


def test_a_made_up_block_neither_fails_a_blob_nor_holds_it_up() -> None:
    agent, refused, silent = Agent(), digest_of(b"refused"), digest_of(b"silent")
    agent.give(Fetch(BLOB, (FAR,)))
    agent.give(blocks.StoreChecked(BLOB, (BlockRef(BLOCK, 0, 1),)))
    agent.pull(MATE, refused, silent)

    answer = agent.hear(FAR, BlockMissing((refused,)))

    assert sent(answer, BlockMissing) == [(MATE, BlockMissing((refused,)))]
    assert blocks.CheckStore(BLOB) in agent.get(BLOCK)
    assert Notify(BlobReady(BLOB)) in agent.give(blocks.StoreChecked(BLOB, ()))


def test_made_up_sources_are_not_asked() -> None:
    wanted = PullThrough(BLOB, (BLOCK,), (NodeId(b"?" * 32),))

    assert Agent().give(blocks.BlocksNotFound(MATE, wanted)) == [Send(MATE, BlockMissing((BLOCK,)))]
