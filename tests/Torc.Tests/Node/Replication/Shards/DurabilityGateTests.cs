using Torc.Node;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests the gate that holds back a turn's replies and peer messages (frames) until the log has reached the offset that
/// they depend on (the barrier). A turn is one batch of a shard's work, whose effects are in an outbox.
/// </summary>
public sealed class DurabilityGateTests
{
    private const int ReplyBytes = 5;

    private readonly List<Outbox> _sent = [];

    [Theory]
    [InlineData(StorageMode.Log, Durability.Always, GateMode.UntilSynced)]
    [InlineData(StorageMode.Log, Durability.EverySecond, GateMode.UntilWritten)]
    [InlineData(StorageMode.Memory, Durability.Always, GateMode.Open)]
    public void The_mode_follows_the_storage_options(StorageMode storage, Durability durability, GateMode mode) =>
        DurabilityGate.ModeFor(new StorageOptions { Mode = storage, Durability = durability }).ShouldBe(mode);

    [Theory]
    [InlineData(GateMode.UntilSynced, 10, GateDecision.Release)]
    [InlineData(GateMode.UntilSynced, 11, GateDecision.Hold)]
    [InlineData(GateMode.UntilWritten, 20, GateDecision.Release)]
    [InlineData(GateMode.UntilWritten, 21, GateDecision.Hold)]
    [InlineData(GateMode.Open, 21, GateDecision.Release)]
    public void A_turn_waits_for_the_written_or_synced_offset_according_to_the_mode(GateMode mode, long barrier, GateDecision decision)
    {
        DurabilityGate gate = NewGate(mode);
        gate.Advance(writtenOffset: 20, durableOffset: 10);
        gate.Decide(Turn(barrier)).ShouldBe(decision);
    }

    [Fact]
    public void A_turn_without_gated_effects_does_not_wait()
    {
        var outbox = new Outbox();
        outbox.RequireDurable(10);
        NewGate().Decide(outbox).ShouldBe(GateDecision.Nothing);
    }

    [Fact]
    public void Held_turns_leave_in_order_when_the_log_reaches_them()
    {
        DurabilityGate gate = NewGate();
        Outbox[] turns = [Turn(20), Turn(10), Turn(30)];
        foreach (Outbox turn in turns)
            gate.Hold(turn, state: turn.RequiredLogOffset);
        gate.HeldBytes.ShouldBe(3 * ReplyBytes);

        gate.Advance(30, 19);
        ReleaseAll(gate).ShouldBeEmpty("the second turn is safe, but must not overtake the first");
        _sent.ShouldBeEmpty();

        gate.Advance(30, 20);
        ReleaseAll(gate).ShouldBe([new HeldTurn(turns[0], 20L), new HeldTurn(turns[1], 10L)]);
        (gate.HoldsAny, gate.HeldBytes).ShouldBe((true, ReplyBytes));

        gate.Advance(30, 30);
        ReleaseAll(gate).ShouldBe([new HeldTurn(turns[2], 30L)]);
        (gate.HoldsAny, gate.HeldBytes).ShouldBe((false, 0));
        _sent.ShouldBe(turns);
    }

    [Theory]
    [InlineData(true, false, GateDecision.Release)]
    [InlineData(true, true, GateDecision.ReleaseReplies)]
    [InlineData(false, false, GateDecision.Hold)]
    [InlineData(false, true, GateDecision.Hold)]
    public void Only_replies_may_overtake_a_held_turn(bool repliesMayOvertake, bool hasFrames, GateDecision decision)
    {
        var gate = new DurabilityGate(GateMode.UntilSynced, repliesMayOvertake, _sent.Add);
        gate.Advance(10, 10);
        gate.Hold(Turn(20));
        gate.Decide(Turn(10, hasFrames)).ShouldBe(decision);
    }

    [Fact]
    public void Frames_cannot_overtake_those_of_a_turn_that_is_being_released()
    {
        DurabilityGate? gate = null;
        GateDecision? whileSending = null;
        gate = new DurabilityGate(
            GateMode.UntilSynced, repliesMayOvertake: true, _ => whileSending = gate!.Decide(Turn(0, hasFrames: true)));
        gate.Hold(Turn(0, hasFrames: true));

        gate.TryRelease(out _).ShouldBeTrue();

        whileSending.ShouldBe(GateDecision.ReleaseReplies);
        gate.Decide(Turn(0, hasFrames: true)).ShouldBe(GateDecision.Release);
    }

    [Fact]
    public void Holding_and_releasing_allocate_nothing()
    {
        const int turns = 1_000;
        var gate = new DurabilityGate(GateMode.UntilSynced, repliesMayOvertake: true, static _ => { });
        Outbox outbox = Turn(0);
        int released = 0;
        long before = 0;
        for (int turn = 1; turn <= 2 * turns; turn++)
        {
            if (turn == turns)
                before = GC.GetAllocatedBytesForCurrentThread();
            outbox.RequireDurable(turn);
            if (gate.Decide(outbox) == GateDecision.Hold)
                gate.Hold(outbox, this);
            gate.Advance(turn, turn);
            released += gate.TryRelease(out _) ? 1 : 0;
        }
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBe(0);
        released.ShouldBe(2 * turns);
    }

    private DurabilityGate NewGate(GateMode mode = GateMode.UntilSynced) =>
        new(mode, repliesMayOvertake: true, _sent.Add);

    private static List<HeldTurn> ReleaseAll(DurabilityGate gate)
    {
        var released = new List<HeldTurn>();
        while (gate.TryRelease(out HeldTurn turn))
            released.Add(turn);
        return released;
    }

    private static Outbox Turn(long barrier, bool hasFrames = false)
    {
        var outbox = new Outbox();
        outbox.RequireDurable(barrier);
        outbox.ReplyBytes.Write("+OK\r\n"u8);
        outbox.Replies.Add(default);
        if (hasFrames)
            outbox.WhenDurable(node: 1);
        return outbox;
    }
}
