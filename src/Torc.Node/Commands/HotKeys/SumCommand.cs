using System.Buffers.Binary;
using Torc.Node.Commands.Strings;
using Torc.Protocols.Resp;

namespace Torc.Node.Commands.HotKeys;

/// <summary>
/// <c>torc.sum key sums</c>: several increments as one change, answered with the number before them. The sums are three i64: of all increments, and the lowest and the highest on the way
/// there. When any of them would overflow nothing changes.
/// </summary>
internal static class SumCommand
{
    public const string Name = "torc.sum";

    /// <summary>Greater increments go by themselves, so that no sum overflows.</summary>
    private const long IncrementMax = uint.MaxValue;

    public readonly record struct Sums(long All, long Lowest, long Highest)
    {
        public Sums With(long increment) => new(All + increment, Math.Min(Lowest, All + increment), Math.Max(Highest, All + increment));
    }

    public static CommandSpec Spec => new()
    {
        Name = Name,
        Arity = 3,
        Kind = CommandKind.ReadModifyWrite,
        OnWrite = OnWrite,
        Flags = CommandFlags.Internal | CommandFlags.Write | CommandFlags.DenyOutOfMemory,
        Keys = KeyPositions.One,
        Summary = "Adds several increments to a number.",
    };

    /// <summary>Whether a request is an increment that can be part of a sum.</summary>
    public static bool TryIncrementOf(Request request, out long increment)
    {
        increment = 1;
        string name = request.Spec.Name;
        bool isOne = name is "incr" or "decr"
            || (name is "incrby" or "decrby" && ArgumentText.TryInteger(request.Arguments[2], out increment) && increment is >= -IncrementMax and <= IncrementMax);
        increment = name[0] == 'd' ? -increment : increment;
        return isOne;
    }

    public static long IncrementOf(Request request) => TryIncrementOf(request, out long increment) ? increment : throw new InvariantException($"{request.Spec.Name} is part of a sum");

    public static void Write(Request to, ReadOnlySpan<byte> key, Sums of)
    {
        Span<byte> sums = stackalloc byte[3 * sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(sums, of.All);
        BinaryPrimitives.WriteInt64LittleEndian(sums[sizeof(long)..], of.Lowest);
        BinaryPrimitives.WriteInt64LittleEndian(sums[(2 * sizeof(long))..], of.Highest);
        to.Arguments.Add(to.Spec.NameBytes);
        to.Arguments.Add(key);
        to.Arguments.Add(sums);
    }

    private static void OnWrite(ref WriteContext context)
    {
        var sums = new ByteReader(context.Arguments[2]);
        (long sum, long lowest, long highest) = (sums.ReadInt64(), sums.ReadInt64(), sums.ReadInt64());
        if (!CounterCommands.TryNumber(ref context, out long old))
            return;
        if (!ArgumentText.TryAdd(old, lowest, out _) || !ArgumentText.TryAdd(old, highest, out _))
            context.Reply.Error(CounterCommands.OverflowError);
        else if (CounterCommands.TryAdd(ref context, old, sum))
            context.Reply.Integer(old);
    }
}
