using Torc.Hosting.Shards;

namespace Torc.Tests.Hosting.Shards;

public sealed class RoomShortfallTests
{
    private const long TickMicros = 20_000;
    private readonly RoomShortfall _shortfall = new();
    private long _nowMicros;

    [Fact]
    public void Only_a_wait_in_vain_is_remembered_and_only_while_such_commands_recur()
    {
        Elapse(RoomShortfall.FutileAfterMicros / 2, missingBytes: 900);
        Elapse(TickMicros, missingBytes: 0);
        Elapse(RoomShortfall.FutileAfterMicros - TickMicros, missingBytes: 700);
        _shortfall.Bytes.ShouldBe(0);

        Elapse(TickMicros, missingBytes: 500);
        Elapse(RoomShortfall.FutileAfterMicros, missingBytes: 0);
        _shortfall.Bytes.ShouldBe(500);

        Elapse(RoomShortfall.FutileAfterMicros / 2, missingBytes: 800);
        _shortfall.Bytes.ShouldBe(500, "a larger shortfall has to wait again");

        Elapse(TickMicros, missingBytes: 0, isRecurring: false);
        _shortfall.Bytes.ShouldBe(0);
    }

    private void Elapse(long micros, long missingBytes, bool isRecurring = true)
    {
        for (long end = _nowMicros + micros; _nowMicros < end;)
            _shortfall.Tick(missingBytes, isRecurring, _nowMicros += TickMicros);
    }
}
