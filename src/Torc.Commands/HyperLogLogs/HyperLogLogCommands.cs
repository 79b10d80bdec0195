using Torc.Commands.Collections;
using Torc.Commands.Strings;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.HyperLogLogs;

/// <summary>
/// PFADD, PFCOUNT and PFMERGE, which estimate the number of distinct elements without storing them. Unlike in Redis,
/// PFCOUNT is a pure read and does not cache its estimate in the value.
/// </summary>
internal static class HyperLogLogCommands
{
    private const string AccuracyNote = " The estimate is usually within one percent.";

    public static readonly CollectionFamily Family = new("hyperloglog", "hyperloglog",
        "the number of elements or keys given");

    public static IEnumerable<CommandSpec> Specs =>
    [
        Family.Update("pfadd", -2, "2.8.9", "key [element [element ...]]", OnAdd, "RW insert",
            "Records elements in a HyperLogLog, and returns 1 if that changed it."),
        Family.Plan("pfcount", -2, "2.8.9", "key [key ...]", static () => new Plan(isMerge: false), KeyPositions.All, ["RW access"],
            "Estimates the number of distinct elements in the union of the given HyperLogLogs." + AccuracyNote) with
        {
            Traits = CommandTraits.Propagated, // Redis replicates PFCOUNT, so CLIENT PAUSE WRITE delays it
            KindFor = static arguments => arguments.Count == 2 ? CommandKind.Read : CommandKind.Plan,
            OnRead = OnCount,
        },
        Family.Plan("pfmerge", -2, "2.8.9", "destkey [sourcekey [sourcekey ...]]",
            static () => new Plan(isMerge: true), KeyPositions.All,
            ["RW access insert", "RO access"],
            "Adds the contents of the source HyperLogLogs to the destination.",
            isWrite: true) with { EventsOfPlan = static _ => [new("pfadd", KeyAt: 1)], IsTransaction = static _ => true },
    ];

    /// <summary>
    /// Merges a value into the registers. Writes an error and returns false if it is not a valid HyperLogLog.
    /// </summary>
    public static bool TryMerge(ReadOnlySpan<byte> value, Span<byte> registers, ByteWriter reply)
    {
        bool isHyperLogLog = HyperLogLogCodec.IsHyperLogLog(value);
        if (isHyperLogLog && HyperLogLogCodec.TryMerge(value, registers))
            return true;
        reply.Error(isHyperLogLog ? HyperLogLogCodec.DamagedError : HyperLogLogCodec.WrongTypeError);
        return false;
    }

    private static void OnAdd(ref WriteContext context)
    {
        if (!StringRow.TryGetValue(context.Row, context.IsLive, context.Reply, out ReadOnlySpan<byte> old))
            return;
        Span<byte> registers = stackalloc byte[Registers.Count];
        registers.Clear();
        if (context.IsLive && !TryMerge(old, registers, context.Reply))
            return;
        bool isChanged = !context.IsLive;
        for (int i = 2; i < context.Arguments.Count; i++)
            isChanged |= Registers.Add(registers, context.Arguments[i]);
        if (isChanged)
        {
            using var value = new ByteWriter();
            bool isDense = context.IsLive && HyperLogLogCodec.IsDense(old);
            HyperLogLogCodec.Write(registers, isDense ? 0 : context.Options.Commands.SparseHyperLogLogBytesMax, value);
            context.UpdateString(value.Written);
        }
        context.Reply.Integer(isChanged ? 1 : 0);
    }

    private static void OnCount(in ReadContext context)
    {
        if (!StringRow.TryGetValue(context.Row, context.IsLive, context.Reply, out ReadOnlySpan<byte> value))
            return;
        Span<byte> registers = stackalloc byte[Registers.Count];
        registers.Clear();
        if (!context.IsLive)
            context.Reply.Integer(0);
        else if (HyperLogLogCodec.IsHyperLogLog(value) && HyperLogLogCodec.TryEstimate(value, out long estimate))
            context.Reply.Integer(estimate);
        else if (TryMerge(value, registers, context.Reply))
            context.Reply.Integer(Registers.Estimate(registers));
    }

    /// <param name="isMerge">
    /// True for PFMERGE, which stores the union in the first key. False for PFCOUNT, which counts it.
    /// </param>
    private sealed class Plan(bool isMerge) : CollectionsPlan
    {
        protected override void AddSources(CommandBuffer arguments, List<int> sources) => sources.AddRange(Enumerable.Range(1, arguments.Count - 1));

        protected override void Combine(PlanContext context, FetchedValue?[] rows)
        {
            if (!CheckTypes(context, rows, RowKind.String))
                return;
            var registers = new byte[Registers.Count];
            bool isDense = false;
            foreach (FetchedValue? row in rows)
            {
                if (row is null)
                    continue;
                if (!TryMerge(row.Value, registers, context.Reply))
                {
                    context.Finish();
                    return;
                }
                isDense |= HyperLogLogCodec.IsDense(row.Value);
            }
            if (!isMerge)
            {
                context.Reply.Integer(Registers.Estimate(registers));
                context.Finish();
                return;
            }
            using var value = new ByteWriter();
            int sparseBytesMax = isDense ? 0 : context.Session.Node.Options.Commands.SparseHyperLogLogBytesMax;
            HyperLogLogCodec.Write(registers, sparseBytesMax, value);
            StoreRow(context, 1, rows[0]?.With(value.Written) ?? new FetchedValue(RowKind.String, value.Written));
        }

        protected override void AnswerStored(PlanContext context) => context.Reply.Ok();
    }
}
