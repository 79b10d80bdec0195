using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Clients.Streaming;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streaming;

/// <summary>Ends a <see cref="LongCommand"/> whose result is a sequence of packed elements.</summary>
internal static class ComputedReply
{
    /// <summary>Replies with the number of elements, and stops counting at a limit unless that is 0.</summary>
    public static IEnumerable<PlanStep> Count(PlanSteps steps, IPieceSource elements, RowKind kind, long limit)
    {
        var piece = new ByteWriter();
        long count = 0;
        for (; !elements.IsAtEnd && (limit == 0 || count < limit); piece.Clear())
        {
            yield return elements.Read(piece);
            count += PackedElements.Count(kind, piece.Written);
        }
        piece.Dispose();
        steps.Context.Reply.Integer(limit == 0 ? count : Math.Min(count, limit));
    }

    /// <summary>
    /// Replies with the members of a set. The reply begins with their number, so a long result is computed twice.
    /// </summary>
    public static IEnumerable<PlanStep> SendSet(PlanSteps steps, IPieceSource members)
    {
        var format = new ElementFormat(RowKind.Set, ElementShape.Set, steps.Context.Call.Protocol);
        var packed = new ByteWriter();
        while (!members.IsAtEnd && packed.Length <= steps.Options.ReplyPieceBytes)
            yield return members.Read(packed);
        if (members.IsAtEnd)
        {
            WriteShortSet(steps.Context.Reply, format, packed.Written);
            yield break;
        }
        long count = PackedElements.Count(RowKind.Set, packed.Written);
        while (!members.IsAtEnd)
        {
            packed.Clear();
            yield return members.Read(packed);
            count += PackedElements.Count(RowKind.Set, packed.Written);
        }
        packed.Dispose();
        members.Restart();
        yield return PlanStep.Run(Send(steps, members, count, format));
    }

    /// <summary>Streams elements whose number is known.</summary>
    public static IEnumerable<PlanStep> Send(PlanSteps steps, IPieceSource elements, long count, ElementFormat format)
        => SendEncoded(steps, new MappedPieces(elements, format.Kind, format.Write), count, format);

    /// <summary>Streams elements that are in RESP already.</summary>
    public static IEnumerable<PlanStep> SendEncoded(
        PlanSteps steps, IPieceSource reply, long count, ElementFormat format)
    {
        var piece = new ByteWriter();
        format.WriteHeader(piece, count);
        while (!reply.IsAtEnd)
        {
            yield return reply.Read(piece);
            yield return steps.Output.Send(piece);
        }
        yield return steps.Output.Send(piece);
        piece.Dispose();
    }

    /// <summary>Prepares the write that stores a collection, whose reply is the number of elements.</summary>
    /// <param name="steps">The command.</param>
    /// <param name="keyAt">The position of the destination.</param>
    /// <param name="sources">The positions of the sources, and the versions that were read.</param>
    /// <param name="kind">The type of the collection.</param>
    /// <param name="elements">See <see cref="ValueUpload.FromElements"/>.</param>
    /// <param name="names">See <see cref="ValueUpload.FromElements"/>.</param>
    public static IEnumerable<PlanStep> Store(
        PlanSteps steps, int keyAt, IReadOnlyList<(int KeyAt, Version Version)> sources, RowKind kind,
        IPieceSource elements, IPieceSource? names = null)
    {
        var upload = new ValueUpload(steps, keyAt, kind);
        yield return PlanStep.Run(upload.FromElements(elements, names));
        using var reply = new ByteWriter();
        reply.Integer(upload.Count);
        steps.Write = new PreparedWrite(keyAt, upload.ToValue(), reply.Written.ToArray()) { Sources = sources };
    }

    private static void WriteShortSet(ByteWriter reply, ElementFormat format, ReadOnlySpan<byte> packed)
    {
        int count = PackedElements.Count(RowKind.Set, packed);
        format.WriteHeader(reply, count);
        int start = reply.Length;
        while (PackedElements.TryTake(RowKind.Set, ref packed, out ElementReader member))
            format.Write(reply, member);
        IntegerOrder.Sort(reply, start, count);
    }
}
