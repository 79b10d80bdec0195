using System.Globalization;
using System.Text;
using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Protocols.Resp;

namespace Torc.Services.Migration;

/// <summary>A value that includes exactly the key's change feed entries up to a version.</summary>
internal sealed record VersionedValue(SavedValue Value, string Version)
{
    /// <summary>The version that includes all entries of the commit with this timestamp.</summary>
    internal static string VersionAt(ulong milliseconds, ulong counter) => string.Create(
        CultureInfo.InvariantCulture, $"{(milliseconds << Core.Clocks.Version.CounterBits) | counter:x16}ffff");
}

/// <summary>A value cannot be read in pieces, because it keeps changing.</summary>
internal sealed class BusyValueException(string message) : MigrationException(message);

/// <summary>Reads a cluster's keys in their stored form. Each value is a consistent snapshot of its key.</summary>
/// <param name="cluster">The connection that reads the keys.</param>
/// <param name="limits">The default is <see cref="ReadLimits.ForCommandLine"/>.</param>
internal sealed class ClusterReader(ICommandChannel cluster, ReadLimits? limits = null)
{
    internal const int BatchKeys = 512;

    /// <summary>A longer value is read again by itself, which bounds the memory of a batch.</summary>
    private const int BatchedBytesMax = 32 << 10;

    private const int AttemptsMax = 5;

    private const string ChangedAdvice =
        "Stop writing to it and try again, or export a backup with torc restore --export";

    private readonly ReadLimits _limits = limits ?? ReadLimits.ForCommandLine;

    /// <summary>Consumes a long value piece by piece. <see cref="IExportWriter"/> describes the methods.</summary>
    internal interface IPieceConsumer
    {
        bool TryWriteInPieces(int database, SavedValue start, IEnumerable<ReadOnlyMemory<byte>> rest);

        bool TryDiscardPieces();
    }

    internal static IEnumerable<int> Databases => Enumerable.Range(0, KeyspaceSettings.UserKeyspacesMax);

    /// <summary>Lists a database's keys in batches that are not empty, without the streams of change feeds.</summary>
    internal IEnumerable<byte[][]> Scan(int database)
    {
        Dictionary<string, int> streamCounts = [];
        string cursor = "0";
        do
        {
            RespValue page = cluster.CallOrThrow(database, "SCAN", cursor, "COUNT", BatchKeys);
            cursor = page.Items[0].Text;
            byte[][] keys = [.. page.Items[1].Items.Select(static key => key.Bytes.ToArray())
                .Where(key => !IsFeedStream(key, streamCounts))];
            if (keys.Length > 0)
                yield return keys;
        }
        while (cursor != "0");
    }

    /// <summary>Returns each key's value, or null if the key does not exist or the consumer has taken it.</summary>
    internal IEnumerable<SavedValue?> Read(int database, IEnumerable<byte[]> keys, IPieceConsumer? consumer = null) =>
        ReadVersioned(database, keys, consumer).Select(static read => read?.Value);

    /// <summary>Like <see cref="Read"/>, and also returns the version of each value.</summary>
    internal IEnumerable<VersionedValue?> ReadVersioned(
        int database, IEnumerable<byte[]> keys, IPieceConsumer? consumer = null)
    {
        foreach (byte[][] chunk in keys.Chunk(BatchKeys))
        {
            using var batch = CommandBatch.InDatabase(database);
            foreach (byte[] key in chunk)
                batch.Add("TORC.READ", key, 0, BatchedBytesMax);
            foreach ((byte[] key, RespValue reply) in chunk.Zip(cluster.CallOrThrow(batch).Skip(1)))
            {
                yield return Piece.Of(reply) is not { } piece ? null
                    : piece.Bytes.Length < piece.Total ? ReadLong(database, key, piece, consumer)
                    : new VersionedValue(new SavedValue(key, piece.Head, piece.Bytes.ToArray()), piece.FeedVersion);
            }
        }
    }

    /// <summary>The code of each function library, by its name.</summary>
    internal Dictionary<string, byte[]> Functions() =>
        LibrariesIn(cluster.CallOrThrow(0, "FUNCTION", "LIST", "WITHCODE"));

    internal static Dictionary<string, byte[]> LibrariesIn(RespValue list) => list.Items.ToDictionary(
        static library => library["library_name"]!.Text, static library => library["library_code"]!.Bytes.ToArray());

    private bool IsFeedStream(byte[] key, Dictionary<string, int> streamCounts)
    {
        if (!FeedKeys.TryParseStream(key, out ReadOnlySpan<byte> name, out int index))
            return false;
        string feed = Encoding.ASCII.GetString(name);
        if (!streamCounts.TryGetValue(feed, out int count))
            streamCounts.Add(feed, count = CountStreams(feed));
        return index < count;
    }

    private int CountStreams(string feed)
    {
        if (!cluster.CallOrThrow(0, "TORC.FEED", "LIST").Items.Any(name => name.Text == feed))
            return 0;
        // A feed that is starting or being dropped lists no streams, although some may exist.
        int count = cluster.CallOrThrow(0, "TORC.FEED", "INFO", feed)["streams"]!.Items.Count;
        return count > 0 ? count : FeedDefinition.StreamsMax;
    }

    private VersionedValue? ReadLong(int database, byte[] key, Piece? first, IPieceConsumer? consumer)
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            bool isAtOnce = first!.Total <= _limits.SingleReadBytesMax;
            first = ReadPiece(database, key, 0, isAtOnce ? _limits.SingleReadBytesMax : _limits.PieceBytes);
            if (first is null)
                return null;
            var start = new SavedValue(key, first.Head, first.Bytes.ToArray());
            try
            {
                if (first.Total > _limits.SingleReadBytesMax
                    && consumer?.TryWriteInPieces(database, start, Stream(first)) == true)
                    return null;
            }
            catch (ValueChangedException)
            {
                if (consumer!.TryDiscardPieces())
                    continue;
                throw new MigrationException($"{KeyText.Of(key, database)} is too large to be read at once, and "
                    + $"changed while it was being read. {ChangedAdvice}");
            }
            if (Join(database, start, first) is { } value)
                return new VersionedValue(value, first.FeedVersion);
        }
        throw new BusyValueException($"{KeyText.Of(key, database)} is too large to be read at once, and changed "
            + $"during each of {AttemptsMax} attempts to read it. {ChangedAdvice}");

        IEnumerable<ReadOnlyMemory<byte>> Stream(Piece start) => RemainingPieces(database, key, start)
            .Select(static piece => piece?.Bytes ?? throw new ValueChangedException());
    }

    /// <summary>Assembles a value from its pieces. Returns null if the key changes during the read.</summary>
    private SavedValue? Join(int database, SavedValue start, Piece first)
    {
        if (first.Total == start.Bytes.Length)
            return start;
        _limits.CheckAssembled(database, start, first.Total);
        byte[] bytes = new byte[first.Total];
        int filled = 0;
        foreach (Piece? piece in RemainingPieces(database, start.Key, first).Prepend(first))
        {
            if (piece is null)
                return null;
            piece.Bytes.CopyTo(bytes.AsMemory(filled));
            filled += piece.Bytes.Length;
        }
        return start with { Bytes = bytes };
    }

    /// <summary>The pieces after the first. They end with null if the key has changed.</summary>
    private IEnumerable<Piece?> RemainingPieces(int database, byte[] key, Piece first)
    {
        for (long offset = first.Bytes.Length; offset < first.Total;)
        {
            Piece? piece = ReadPiece(database, key, offset, _limits.PieceBytes);
            bool isSame = piece?.Version == first.Version;
            yield return isSame ? piece : null;
            offset = isSame ? offset + piece!.Bytes.Length : first.Total;
        }
    }

    private Piece? ReadPiece(int database, byte[] key, long offset, int count) =>
        Piece.Of(cluster.CallOrThrow(database, "TORC.READ", key, offset, count));

    private sealed class ValueChangedException : Exception;

    /// <summary>
    /// A TORC.READ reply: the value's type and expiry, its version, its total length, and a range of its bytes.
    /// </summary>
    private sealed record Piece(ValueHead Head, string Version, long Total, ReadOnlyMemory<byte> Bytes)
    {
        /// <summary>
        /// The version as a change feed writes it. The reply has MILLISECONDS.COUNTER@NODE.INCARNATION.
        /// </summary>
        internal string FeedVersion => Version.Split('.', '@') is [var milliseconds, var counter, ..]
            ? VersionedValue.VersionAt(NumberOf(milliseconds), NumberOf(counter))
            : Version;

        internal static Piece? Of(RespValue reply) => reply.IsNull ? null
            : ValueHead.TryRead(reply.Items[0].Bytes.Span, out ValueHead head)
                ? new Piece(head, reply.Items[1].Text, reply.Items[2].Integer, reply.Items[3].Bytes)
            : throw new MigrationException("the cluster has a type that this version of torc does not know");

        private static ulong NumberOf(string digits) => ulong.Parse(digits, CultureInfo.InvariantCulture);
    }
}
