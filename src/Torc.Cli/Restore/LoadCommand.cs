using Torc.Base;
using Torc.Commands.Restore.Reading;
using Torc.Protocols.Resp;

namespace Torc.Cli.Restore;

/// <summary>Encodes the command that replaces a key with a value in its stored form.</summary>
internal static class LoadCommand
{
    /// <summary>A longer value is sent in pieces, and the node checks it outside its event loop.</summary>
    private const int PieceBytesMax = 256 << 10;

    /// <param name="to">Receives the command.</param>
    /// <param name="value">The key and its value.</param>
    /// <param name="argumentBytesMax">The cluster's limit for one argument.</param>
    /// <param name="afterPiece">May send and clear the output.</param>
    internal static void Write(ByteWriter to, SavedValue value, int argumentBytesMax, Action? afterPiece = null)
    {
        int pieceBytes = Math.Min(PieceBytesMax, argumentBytesMax);
        bool isShort = value.Key.Length + value.Bytes.Length <= pieceBytes;
        int pieces = Math.Max(1, (value.Bytes.Length + pieceBytes - 1) / pieceBytes);
        to.ArrayHeader(isShort ? 4 : 4 + pieces);
        to.Bulk(isShort ? "TORC.LOAD"u8 : "TORC.RESTORE"u8);
        if (!isShort)
            to.Bulk("LONG"u8);
        to.Bulk(value.Key);
        to.Bulk(value.Head.Encode());
        for (int piece = 0, start = 0; piece < pieces; piece++, start += pieceBytes)
        {
            to.Bulk(value.Bytes.AsSpan(start, Math.Min(pieceBytes, value.Bytes.Length - start)));
            afterPiece?.Invoke();
        }
    }
}
