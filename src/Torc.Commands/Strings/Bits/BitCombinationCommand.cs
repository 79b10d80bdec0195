using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings.Bits;

/// <summary>BITOP: combines strings bit by bit.</summary>
internal static class BitCombinationCommand
{
    private const int SourcesAt = 3;

    public static IEnumerable<CommandSpec> Specs =>
    [
        BitCommands.Family.Plan("bitop", -4, "2.6.0",
            "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
            static () => new Plan(), new KeyPositions(2, -1, 1), ["OW update", "RO access"],
            "Combines strings bit by bit and writes the result to destkey. Shorter strings are padded with zeros.",
            isWrite: true, check: Check) with { EventsOfPlan = static _ => [new("set", KeyAt: 2)], IsTransaction = static _ => true },
    ];

    private enum Operator
    {
        Unknown,
        And,
        Or,
        Xor,
        Not,

        /// <summary>Bits that are set in the first source and in no other.</summary>
        Diff,

        /// <summary>Bits that are set in some source, but not in the first.</summary>
        Diff1,

        /// <summary>Bits that are set in the first source and in at least one other.</summary>
        AndOr,

        /// <summary>Bits that are set in exactly one source.</summary>
        One,
    }

    private static Operator OperatorOf(ReadOnlySpan<byte> word) =>
        word.Is("AND"u8) ? Operator.And
        : word.Is("OR"u8) ? Operator.Or
        : word.Is("XOR"u8) ? Operator.Xor
        : word.Is("NOT"u8) ? Operator.Not
        : word.Is("DIFF"u8) ? Operator.Diff
        : word.Is("DIFF1"u8) ? Operator.Diff1
        : word.Is("ANDOR"u8) ? Operator.AndOr
        : word.Is("ONE"u8) ? Operator.One
        : Operator.Unknown;

    private static bool ComparesFirstWithRest(Operator operation) =>
        operation is Operator.Diff or Operator.Diff1 or Operator.AndOr;

    private static bool Check(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> name = request.Arguments[1];
        Operator operation = OperatorOf(name);
        int sources = request.Arguments.Count - SourcesAt;
        if (operation == Operator.Unknown)
            reply.Error(CommandErrors.Syntax);
        else if (ComparesFirstWithRest(operation) && sources < 2)
            reply.Error($"ERR BITOP {name.Text().ToUpperInvariant()} must be called with at least two source keys.");
        else if (operation == Operator.Not && sources != 1)
            reply.Error("ERR BITOP NOT must be called with a single source key."u8);
        else
            return true;
        return false;
    }

    private sealed class Plan : CollectionsPlan
    {
        protected override void AddSources(CommandBuffer arguments, List<int> sources) =>
            sources.AddRange(Enumerable.Range(SourcesAt, arguments.Count - SourcesAt));

        protected override void Combine(PlanContext context, FetchedValue?[] rows)
        {
            if (!CheckTypes(context, rows, RowKind.String))
                return;
            var result = new byte[rows.Max(static row => row is null ? 0 : row.Value.Length)];
            Operator operation = OperatorOf(context.Arguments[1]);
            if (operation == Operator.One)
                FindUnique(rows, result);
            else if (ComparesFirstWithRest(operation))
                CompareFirstWithRest(operation, rows, result);
            else
                JoinAll(operation, rows, result);
            if (operation == Operator.Not)
                Invert(result);
            Store(context, 2, RowKind.String, result, result.Length);
        }

        private static ReadOnlySpan<byte> ValueOf(FetchedValue? row) => row is null ? default : row.Value;

        private static void JoinAll(Operator operation, ReadOnlySpan<FetchedValue?> rows, Span<byte> result)
        {
            ValueOf(rows[0]).CopyTo(result);
            foreach (FetchedValue? row in rows[1..])
                Join(operation, result, ValueOf(row));
        }

        private static void CompareFirstWithRest(Operator operation, ReadOnlySpan<FetchedValue?> rows, Span<byte> result)
        {
            JoinAll(Operator.Or, operation == Operator.Diff1 ? rows : rows[1..], result);
            if (operation == Operator.Diff)
                Invert(result);
            Join(operation == Operator.Diff1 ? Operator.Xor : Operator.And, result, ValueOf(rows[0]));
        }

        private static void FindUnique(ReadOnlySpan<FetchedValue?> rows, Span<byte> result)
        {
            byte[] seen = new byte[result.Length];
            foreach (FetchedValue? row in rows)
            {
                ReadOnlySpan<byte> bits = ValueOf(row);
                for (int i = 0; i < bits.Length; i++)
                {
                    result[i] = (byte)((result[i] & ~bits[i]) | (bits[i] & ~seen[i]));
                    seen[i] |= bits[i];
                }
            }
        }

        private static void Invert(Span<byte> result)
        {
            foreach (ref byte current in result)
                current = (byte)~current;
        }

        private static void Join(Operator operation, Span<byte> result, ReadOnlySpan<byte> other)
        {
            if (operation == Operator.And)
            {
                for (int i = 0; i < other.Length; i++)
                    result[i] &= other[i];
                result[other.Length..].Clear();
                return;
            }
            bool isOr = operation == Operator.Or;
            for (int i = 0; i < other.Length; i++)
                result[i] = (byte)(isOr ? result[i] | other[i] : result[i] ^ other[i]);
        }
    }
}
