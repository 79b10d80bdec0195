using System.Buffers.Binary;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.HyperLogLogs;

/// <summary>
/// PFSELFTEST: checks that estimates are accurate on this machine, and that encoded registers decode correctly.
/// </summary>
internal static class SelfTestCommand
{
    private const int ElementsMax = 10_000;

    /// <summary>Six times the standard error, which is 1.04 / sqrt(16,384 registers).</summary>
    private const double ErrorMax = 6 * 1.04 / 128;

    public static IEnumerable<CommandSpec> Specs =>
    [
        HyperLogLogCommands.Family.Read("pfselftest", 1, "2.8.9", "", static (in ReadContext _) => { },
            "Checks on this node that HyperLogLog estimates are accurate.") with
        {
            Kind = CommandKind.Session,
            OnRead = null,
            OnSession = static (in SessionContext context) =>
            {
                if (Passes())
                    context.Reply.Ok();
                else
                    context.Reply.Error("ERR TESTFAILED the HyperLogLog self-test produced a wrong count"u8);
            },
            Flags = CommandFlags.Admin,
            Keys = KeyPositions.None,
            KeySpecFlags = [],
            Categories = ["hyperloglog", "admin", "slow", "dangerous"],
        },
    ];

    private static bool Passes()
    {
        var registers = new byte[Registers.Count];
        Span<byte> element = stackalloc byte[sizeof(int)];
        int next = 1;
        for (int count = 1; count <= ElementsMax; count++)
        {
            BinaryPrimitives.WriteInt32LittleEndian(element, count);
            Registers.Add(registers, element);
            if (count < next)
                continue;
            next *= 10;
            bool isNear = Math.Abs(Registers.Estimate(registers) - count) <= Math.Ceiling(count * ErrorMax);
            if (!isNear || !RoundTrips(registers, isDense: true) || !RoundTrips(registers, isDense: false))
                return false;
        }
        return true;
    }

    private static bool RoundTrips(ReadOnlySpan<byte> registers, bool isDense)
    {
        using var value = new ByteWriter();
        HyperLogLogCodec.Write(registers, isDense ? 0 : CommandOptions.Default.SparseHyperLogLogBytesMax, value);
        var read = new byte[Registers.Count];
        return HyperLogLogCodec.IsHyperLogLog(value.Written) && HyperLogLogCodec.TryMerge(value.Written, read) && registers.SequenceEqual(read);
    }
}
