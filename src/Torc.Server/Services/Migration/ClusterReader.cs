using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Protocols.Resp;

namespace Torc.Server.Services.Migration;

/// <summary>Reads a cluster's keys in their stored form. Each value is read as of one moment.</summary>
internal sealed class ClusterReader(ICommandChannel cluster)
{
    internal const int BatchKeys = 512;

    /// <summary>A longer value is read again by itself, which bounds the memory of a batch.</summary>
    private const int BatchedBytesMax = 32 << 10;

    private const int PieceBytes = 64 << 20, AttemptsMax = 5;

    internal static IEnumerable<int> Databases => Enumerable.Range(0, KeyspaceSettings.UserKeyspacesMax);

    /// <summary>Lists a database's keys in batches that are not empty.</summary>
    internal IEnumerable<byte[][]> Scan(int database)
    {
        string cursor = "0";
        do
        {
            RespValue page = cluster.Require(database, "SCAN", cursor, "COUNT", BatchKeys);
            cursor = page.Items[0].Text;
            if (page.Items[1].Items is { Count: > 0 } keys)
                yield return [.. keys.Select(static key => key.Bytes.ToArray())];
        }
        while (cursor != "0");
    }

    /// <summary>Returns each key's value, or null if the key does not exist.</summary>
    internal IEnumerable<SavedValue?> Read(int database, IEnumerable<byte[]> keys)
    {
        foreach (byte[][] chunk in keys.Chunk(BatchKeys))
        {
            using var batch = CommandBatch.In(database);
            foreach (byte[] key in chunk)
                batch.Add("TORC.READ", key, 0, BatchedBytesMax);
            foreach ((byte[] key, RespValue reply) in chunk.Zip(cluster.Require(batch).Skip(1)))
            {
                yield return Piece.Of(reply) is not { } piece ? null
                    : piece.Bytes.Length == piece.Total ? new SavedValue(key, piece.Head, piece.Bytes.ToArray())
                    : ReadLong(database, key);
            }
        }
    }

    /// <summary>The code of each function library, by its name.</summary>
    internal Dictionary<string, byte[]> Functions() => cluster.Require(0, "FUNCTION", "LIST", "WITHCODE").Items
        .ToDictionary(static one => one["library_name"]!.Text, static one => one["library_code"]!.Bytes.ToArray());

    private SavedValue? ReadLong(int database, byte[] key)
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            if (ReadPiece(0) is not { } first)
                return null;
            byte[] bytes = new byte[first.Total];
            int filled = 0;
            for (Piece? piece = first; piece?.Version == first.Version; piece = ReadPiece(filled))
            {
                piece.Bytes.CopyTo(bytes.AsMemory(filled));
                filled += piece.Bytes.Length;
                if (filled == bytes.Length)
                    return new SavedValue(key, first.Head, bytes);
            }
        }
        throw new MigrationException($"{KeyText.Of(key, database)} is larger than {PieceBytes >> 20} MB and changed "
            + $"during each of {AttemptsMax} attempts to read it. Stop writing to it, and try again");

        Piece? ReadPiece(int offset) => Piece.Of(cluster.Require(database, "TORC.READ", key, offset, PieceBytes));
    }

    private sealed record Piece(ValueHead Head, string Version, int Total, ReadOnlyMemory<byte> Bytes)
    {
        internal static Piece? Of(RespValue reply) => reply.IsNull ? null
            : ValueHead.TryRead(reply.Items[0].Bytes.Span, out ValueHead head)
                ? new Piece(head, reply.Items[1].Text, (int)reply.Items[2].Integer, reply.Items[3].Bytes)
            : throw new MigrationException("the cluster has a type that this version of torc does not know");
    }
}
