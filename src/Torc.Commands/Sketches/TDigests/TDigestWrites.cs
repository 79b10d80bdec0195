using System.Runtime.InteropServices;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sketches.TDigests;

/// <summary>TDIGEST.CREATE, TDIGEST.RESET and TDIGEST.ADD.</summary>
internal static class TDigestWrites
{
    public const string ErrorPrefix = "ERR T-Digest: ", MissingError = ErrorPrefix + "key does not exist";
    public const string KeywordError = ErrorPrefix + "wrong keyword", OverflowError = ErrorPrefix + "overflow detected";

    private const int DefaultCompression = 100;

    public static void OnCreate(ref WriteContext context)
    {
        CommandBuffer arguments = context.Arguments;
        long compression = DefaultCompression;
        if (arguments.Count is not (2 or 4))
            context.Reply.Error(CommandErrors.WrongArgumentCount(context.Request.Spec));
        else if (context.IsLive && context.Row.Kind != RowKind.TDigest)
            context.Reply.Error(CommandErrors.WrongType);
        else if (context.IsLive)
            context.Reply.Error(ErrorPrefix + "key already exists");
        else if (arguments.Count == 4 && !arguments[2].Is("COMPRESSION"u8))
            context.Reply.Error(KeywordError);
        else if ((arguments.Count == 2 || TryCompression(arguments[3], context.Reply, out compression))
            && FitsInOneWrite(context, new TDigestHead(compression).StoredBytesMax))
            StoreEmpty(ref context, compression);
    }

    /// <summary>Parses the value of COMPRESSION. Writes an error and returns false if it is invalid.</summary>
    public static bool TryCompression(ReadOnlySpan<byte> text, ByteWriter reply, out long compression)
    {
        if (!ArgumentText.TryInteger(text, out compression))
            reply.Error(ErrorPrefix + "error parsing compression parameter");
        else if (compression <= 0)
            reply.Error(ErrorPrefix + "compression parameter needs to be a positive integer");
        else if (compression > TDigestHead.CompressionMax)
            reply.LimitError($"{ErrorPrefix}the compression is limited to {TDigestHead.CompressionMax}; use less");
        else
            return true;
        return false;
    }

    public static void OnReset(ref WriteContext context)
    {
        if (!context.Holds(RowKind.TDigest, MissingError))
            return;
        using var row = new BlockRow(context.Row);
        StoreEmpty(ref context, TDigestHead.Read(row.Element(0)).Compression);
    }

    public static void OnAdd(ref WriteContext context)
    {
        if (!context.Holds(RowKind.TDigest, MissingError) || ParseValues(context) is not { } added)
            return;
        using var row = new BlockRow(context.Row);
        var head = TDigestHead.Read(row.Element(0));
        if (added.Length > head.Room)
            Rewrite(ref context, row, added);
        else if (TryAppend(ref context, row, head, added))
            context.Reply.Ok();
        else
            context.Reply.Error(OverflowError);
    }

    /// <summary>Compressing rewrites a digest, so a larger one would eventually refuse all observations.</summary>
    private static bool FitsInOneWrite(scoped in WriteContext context, long bytes)
    {
        if (bytes <= context.ValueBytesMax)
            return true;
        context.Reply.LimitError($"{ErrorPrefix}this compression can need {bytes} bytes, and one write is limited to "
            + $"{context.ValueBytesMax}; raise segment-bytes, or use a lower COMPRESSION in TDIGEST.CREATE or "
            + "TDIGEST.MERGE");
        return false;
    }

    private static void StoreEmpty(ref WriteContext context, long compression)
    {
        new TDigestHead(compression).PackEmptyValue(context.UpdateValue(RowKind.TDigest));
        context.Reply.Ok();
    }

    private static Centroid[]? ParseValues(scoped in WriteContext context)
    {
        var values = new Centroid[context.Arguments.Count - 2];
        for (int at = 0; at < values.Length; at++)
        {
            bool isNumber = ArgumentText.TryAnyDouble(context.Arguments[2 + at], out double value);
            if (!isNumber || !double.IsFinite(value))
            {
                context.Reply.Error(ErrorPrefix
                    + (isNumber ? "val parameter needs to be a finite number" : "error parsing val parameter"));
                return null;
            }
            values[at] = new Centroid(value, 1);
        }
        return values;
    }

    /// <summary>Adds unmerged centroids without reading the others.</summary>
    private static bool TryAppend(ref WriteContext context, scoped in BlockRow row, TDigestHead head, Centroid[] added)
    {
        row.Overwrite(head.Bytes, MemoryMarshal.AsBytes(added.AsSpan()));
        if (!Array.TrueForAll(added, head.TryCount))
            return false;
        SketchAccess.Store(ref context, RowKind.TDigest, head, row);
        return true;
    }

    private static void Rewrite(ref WriteContext context, scoped in BlockRow row, Centroid[] added)
    {
        var digest = TDigest.Read(row);
        var budget = new StepBudget(added.Length);
        foreach (Centroid centroid in added)
        {
            // A restored digest may have centroids that never join, and then needs compressing for each observation.
            if (digest.Head.Room <= 0)
            {
                if (!budget.Check(context.Reply))
                    return;
                budget.Spend(digest.Centroids.Count);
            }
            if (!digest.TryAdd(centroid))
            {
                context.Reply.Error(OverflowError);
                return;
            }
        }
        if (!FitsInOneWrite(context, digest.Head.Bytes))
            return;
        digest.Pack(context.UpdateValue(RowKind.TDigest));
        context.Reply.Ok();
    }
}
