using Torc.Simulator.Checkers;

namespace Torc.Tests.Simulator.Checkers;

/// <summary>
/// Tests the checker for invariant 6: no read returns a value after it has expired. An Expire operation without a time
/// stands for PERSIST.
/// </summary>
public class ExpiryCheckerTests
{
    private readonly Scenario _scenario = new();

    private int[] ViolatedInvariants => _scenario.ViolatedInvariants(ExpiryChecker.Check);

    [Fact]
    public void A_value_must_be_gone_once_it_has_expired_on_every_clock()
    {
        _scenario.History.ClockErrorMsMax = 10;
        Operation write = _scenario.Write(0, 1, expiry: Scenario.Epoch + 100);
        _scenario.Read(99, 100, write);
        _scenario.Read(110, 120, write);
        ViolatedInvariants.ShouldBeEmpty();
        _scenario.Read(111, 120, write);
        ViolatedInvariants.ShouldBe([6]);
    }

    [Theory]
    [InlineData(50, false, true)]
    [InlineData(20, false, false)]
    [InlineData(50, true, false)]
    public void A_value_may_outlive_its_TTL_by_the_doubt_of_a_node_that_could_have_served_it(
        long doubtMs, bool isAlone, bool isValid)
    {
        _scenario.History.TimeDoubts.Record(node: 1, atMicros: 0, doubtMs, lagMs: 1_000, isAlone);
        _scenario.Read(130, 140, _scenario.Write(0, 1, expiry: Scenario.Epoch + 100));
        ViolatedInvariants.ShouldBe(isValid ? [] : [6]);
    }

    [Fact]
    public void A_value_may_outlive_its_TTL_if_the_TTL_may_have_been_extended()
    {
        Operation write = _scenario.Write(0, 1, expiry: Scenario.Epoch + 100);
        _scenario.Do(OperationKind.Expire, 2, 3, OperationOutcome.Unknown, expiry: Scenario.Epoch + 300);
        _scenario.Read(200, 201, write);
        ViolatedInvariants.ShouldBeEmpty();
        _scenario.Read(301, 302, write);
        ViolatedInvariants.ShouldBe([6]);
    }

    [Fact]
    public void An_acknowledged_expiry_replaces_the_earlier_one()
    {
        Operation write = _scenario.Write(0, 1);
        _scenario.Do(OperationKind.Expire, 2, 3, expiry: Scenario.Epoch + 50);
        _scenario.Read(51, 52, write);
        ViolatedInvariants.ShouldBe([6]);
    }

    [Fact]
    public void An_expiry_that_was_not_applied_or_was_removed_is_not_enforced()
    {
        Operation write = _scenario.Write(0, 1);
        _scenario.Do(OperationKind.Expire, 2, 3, OperationOutcome.NotApplied, expiry: Scenario.Epoch + 50);
        _scenario.Read(51, 52, write);
        ViolatedInvariants.ShouldBeEmpty();

        var persisted = new Scenario();
        Operation other = persisted.Write(0, 1, expiry: Scenario.Epoch + 50);
        persisted.Do(OperationKind.Expire, 2, 3);
        persisted.Read(100, 101, other);
        persisted.ViolatedInvariants(ExpiryChecker.Check).ShouldBeEmpty();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_earlier_PERSIST_excuses_a_late_read_only_if_the_write_may_have_been_hinted(bool isHinted)
    {
        _scenario.Do(OperationKind.Expire, 0, 1);
        Operation write = _scenario.Write(2, 3, expiry: Scenario.Epoch + 50);
        write.MayBeHinted = isHinted;
        _scenario.Read(100, 101, write);
        ViolatedInvariants.ShouldBe(isHinted ? [] : [6]);
    }
}
