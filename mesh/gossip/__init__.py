"""Membership and failure detection: which nodes are in the mesh, where they are, and which of them are alive.

The protocol is SWIM with the Lifeguard extensions, plus signatures and a quorum (docs/design/gossip.md). Each node signs a
*record* about itself, whose versions are ordered by *boot* number and *incarnation*. A node that gets no answer to a *probe*
signs an *accusation*, which makes the target *suspect*. The target *refutes* it by publishing a higher incarnation. Records and
accusations spread as *rumours* over UDP, and a periodic *push-pull* over TLS repairs what rumours have missed. Messages name a
member by its *handle*, the first 12 bytes of its NodeId. A member is *live* if it is alive or suspect.

One event comes in, and a list of effects goes out (`Membership.handle`). Nothing here does I/O or reads a clock.

**One probe**, from event to effect. Each timer is a `SetTimer` effect that comes back as a `TimerFired` event.

1. `GossipTimerKind.PROBE` fires. `Detector.tick` picks a target, and `Prober.probe` sets the timers
   `GossipTimerKind.DIRECT_TIMEOUT` and `GossipTimerKind.PROBE_TIMEOUT`. `Outbox.send_datagram` piggybacks rumours on
   the `Ping`, and emits `SendDatagram`.
2. The target gets `DatagramReceived`, and `GossipReceiver.on_datagram` replies with an `Ack`. Back at the prober,
   `Prober.on_ack` stops the timers. Most probes end here.
3. Otherwise `GossipTimerKind.DIRECT_TIMEOUT` fires. `Prober.on_direct_timeout` sends a `PingRequest` to three helpers,
   and pings again over both UDP and TLS (`Send`). Each helper runs `Prober.probe_indirectly`, and forwards the target's
   `Ack` or sends a `Nack`.
4. `GossipTimerKind.PROBE_TIMEOUT` fires without an `Ack`. `Detector.on_probe_timeout` starts a second probe. If that
   fails too, or if the TLS connection has already failed, it calls `Suspicions.accuse`. That signs an `Accusation`,
   queues it with `Outbox.queue_rumour`, and sets `GossipTimerKind.SUSPICION`. The effect `Notify(MemberSuspected)`
   informs the rest of the node.
5. The rumour reaches `Detector.on_accusation` on the other nodes. They start their own timers, and the next two
   accusers shorten them. If the target is alive, it calls `LocalGossipNode.refute`. Its new record reaches
   `MemberRecords.merge`, which ends the suspicion with `Notify(MemberCleared)`.
6. Otherwise `GossipTimerKind.SUSPICION` fires. If there is a quorum of accusers, `Suspicions.on_timeout` asks once more
   for a refutation, and then marks the target dead. The effect is `Notify(MemberDown)`. Without a quorum, an accuser
   keeps waiting, and the other nodes clear the target.

**Modules.**

    The machine
      membership.py      builds the components, dispatches events, and answers queries
      receiving.py       dispatches received messages, and answers pings
      outbox.py          collects effects, and sends rumours within the size and rate limits
      timers.py          timers that can be moved, and that detect a stalled process
      events.py          events, notifications, views and the kinds of timer
      config.py          the tunable parameters
      formulas.py        timeouts, quorums and intervals, as pure functions

    The member table
      table.py           each member's record and state, and the choice of random members and neighbours
      states.py          the transitions between alive, suspect, dead and left
      signatures.py      signs and verifies records and accusations
      member_records.py  merges received records, and forgets members that are long gone
      local_node.py      this node's own record: updates, refutations and leaving
      publishing.py      builds that record, and limits how often it changes

    Failure detection
      detector.py        chooses whom to probe, and acts on the results
      probing.py         one probe: direct, indirect and over TLS
      awareness.py       Lifeguard's local health score
      suspicions.py      validates and counts accusations, and declares members dead
      suspicion.py       the accusers and the timeout of one suspect
      quarantine.py      members that keep flapping

    Dissemination and discovery
      rumours.py         the transmit-limited queue of rumours
      push_pull.py       push-pull: schedules it, builds digests and sends records
      merging.py         push-pull: handles the messages that arrive
      discovery.py       finds members at seed and beacon addresses
      dead_pings.py      pings dead members, to detect a healed partition

    Between sites (docs/design/gossip-sites.md)
      election.py        elects the relays of each group
      routes.py          which groups are linked, as hubs and spokes
      bulletins.py       forwards updates to other groups in bulletins
      link_monitor.py    monitors the links, and decides which sites are unreachable

    A separate state machine
      keyring.py         rotates the key that encrypts datagrams
"""
