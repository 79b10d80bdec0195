using Torc.Hosting.Clients;
using Torc.Hosting.Shards;

namespace Torc.Tests.Hosting.Clients;

/// <summary>
/// Tests the memory budget for client buffers. A connection must be admitted before it reads much input, and its charge
/// records the memory that it uses. The memory brake delays admission while the process is above its limit.
/// </summary>
public sealed class ClientBudgetTests
{
    private const long Limit = 160 << 20;

    /// <summary>The most bytes that can be admitted in one interval, which is half of the total budget.</summary>
    private const long Burst = 10 << 20;

    private readonly MemoryBrake _brake;
    private readonly ClientBudget _budget;
    private readonly List<string> _woken = [];
    private long _residentBytes;
    private long _nowMicros;

    public ClientBudgetTests()
    {
        _brake = new MemoryBrake(() => _residentBytes);
        _budget = new ClientBudget(_brake);
        Advance(0);
    }

    [Fact]
    public void Connections_are_admitted_in_order_as_memory_is_released()
    {
        ClientBudget.Charge first = RequestAdmission("first");
        ClientBudget.Charge second = RequestAdmission("second");
        RequestAdmission("third");
        _budget.TryAdmit(new(static () => { }), 1).ShouldBeFalse();
        _woken.ShouldBe(["first"]);

        _budget.Update(first, 0, usedAdmission: true);
        _woken.ShouldBe(["first", "second"]);
        _budget.Close(second);
        _woken.ShouldBe(["first", "second", "third"]);
    }

    [Fact]
    public void A_connection_that_closes_while_it_waits_takes_no_memory()
    {
        ClientBudget.Charge first = RequestAdmission("first");
        _budget.Close(RequestAdmission("closed"));
        RequestAdmission("third");

        _budget.Close(first);

        _woken.ShouldBe(["first", "third"]);
    }

    [Fact]
    public void Slow_connections_do_not_block_admission_until_the_total_budget_is_used()
    {
        RequestAdmission("first");
        RequestAdmission("second");
        RequestAdmission("third");
        RequestAdmission("fourth");

        Advance(ClientBudget.IntervalMicros);
        _woken.ShouldBe(["first", "second"]);
        Advance(ClientBudget.IntervalMicros);
        _woken.ShouldBe(["first", "second"]);
        Advance(ClientBudget.StandstillMicrosMax);
        _woken.ShouldBe(["first", "second", "third"]);
    }

    [Fact]
    public void Connections_wait_until_the_process_is_back_within_its_limit()
    {
        _residentBytes = Limit * 11 / 10;
        RequestAdmission("first");
        Advance(1);
        _woken.ShouldBeEmpty();

        _residentBytes = Limit;
        Advance(1);
        _woken.ShouldBe(["first"]);
    }

    [Fact]
    public void A_process_that_cannot_shrink_admits_one_connection_at_a_time()
    {
        _residentBytes = Limit * 105 / 100;
        _brake.IsAtMinimum = true;
        Advance(1);
        ClientBudget.Charge first = RequestAdmission("first");
        RequestAdmission("second");

        Advance(ClientBudget.IntervalMicros);
        _woken.ShouldBe(["first"]);

        _budget.Close(first);
        _woken.ShouldBe(["first", "second"]);
    }

    [Fact]
    public void Backpressure_ends_if_the_process_stays_above_its_memory_limit_for_too_long()
    {
        _residentBytes = 2 * Limit;
        Advance(MemoryBrake.HeldMicrosMax);
        _brake.ShouldWait(Burst).ShouldBeTrue();
        Advance(1);
        _brake.ShouldWait(Burst).ShouldBeFalse();
    }

    private ClientBudget.Charge RequestAdmission(string name)
    {
        var charge = new ClientBudget.Charge(static () => { });
        _budget.Wait(charge, Burst, () => _woken.Add(name));
        return charge;
    }

    private void Advance(long micros)
    {
        _nowMicros += micros;
        _brake.Tick(Limit, _residentBytes, _nowMicros);
        _budget.Tick(Limit, _nowMicros);
    }
}
