using Torc.Commands.Strings;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.HyperLogLogs;

/// <summary>PFDEBUG: exposes the internals of a HyperLogLog for tests.</summary>
internal static class PfDebugCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        HyperLogLogCommands.Family.Read("pfdebug", 3, "2.8.9", "<GETREG | ENCODING | TODENSE> key", OnRead,
            "Shows a HyperLogLog's registers or encoding, or converts it to the dense encoding.",
            keyFlags: "RW access", check: Check) with
        {
            KindFor = static arguments => arguments[1].Is("TODENSE"u8) ? CommandKind.ReadModifyWrite : CommandKind.Read,
            OnWrite = OnDense,
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory | CommandFlags.Admin,
            Keys = new KeyPositions(2, 2, 1),
            Categories = ["write", "hyperloglog", "admin", "slow", "dangerous"],
        },
    ];

    private static bool Check(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> word = request.Arguments[1];
        if (word.Is("GETREG"u8) || word.Is("ENCODING"u8) || word.Is("TODENSE"u8))
            return true;
        reply.Error($"ERR Unknown PFDEBUG subcommand '{word.Text()}'");
        return false;
    }

    private static void OnRead(in ReadContext context)
    {
        if (!StringRow.TryGetValue(context.Row, context.IsLive, context.Reply, out ReadOnlySpan<byte> value))
            return;
        Span<byte> registers = stackalloc byte[Registers.Count];
        registers.Clear();
        if (!TryRead(value, context.IsLive, registers, context.Reply))
            return;
        if (context.Arguments[1].Is("ENCODING"u8))
        {
            context.Reply.SimpleString(HyperLogLogCodec.IsDense(value) ? "dense"u8 : "sparse"u8);
            return;
        }
        context.Reply.ArrayHeader(registers.Length);
        foreach (byte register in registers)
            context.Reply.Integer(register);
    }

    private static void OnDense(ref WriteContext context)
    {
        if (!StringRow.TryGetValue(context.Row, context.IsLive, context.Reply, out ReadOnlySpan<byte> value))
            return;
        Span<byte> registers = stackalloc byte[Registers.Count];
        registers.Clear();
        if (!TryRead(value, context.IsLive, registers, context.Reply))
            return;
        bool isDense = HyperLogLogCodec.IsDense(value);
        if (!isDense)
        {
            using var dense = new ByteWriter();
            HyperLogLogCodec.Write(registers, sparseBytesMax: 0, dense);
            context.UpdateString(dense.Written);
        }
        context.Reply.Integer(isDense ? 0 : 1);
    }

    private static bool TryRead(ReadOnlySpan<byte> value, bool isLive, Span<byte> registers, ByteWriter reply)
    {
        if (isLive)
            return HyperLogLogCommands.TryMerge(value, registers, reply);
        reply.Error("ERR The specified key does not exist"u8);
        return false;
    }
}
