using Torc.Commands.Dumps;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>
/// The payload of FUNCTION DUMP in Redis's format: for each library, the RDB opcode 245 and the source code. See
/// <see cref="DumpWriter"/>.
/// </summary>
internal static class FunctionDump
{
    /// <summary>The limit on the total size of compressed libraries after decompression.</summary>
    private const long ExpandedBytesMax = 32 << 20;

    private const byte LibraryOpcode = 245;
    private const ushort Version = 10;

    public static byte[] Write(IReadOnlyList<FunctionLibrary> libraries)
    {
        using var to = new ByteWriter();
        foreach (FunctionLibrary library in libraries)
        {
            to.WriteByte(LibraryOpcode);
            DumpWriter.Text(to, library.Source.Span);
        }
        DumpWriter.End(to, Version);
        return to.Written.ToArray();
    }

    public static bool TryRead(ReadOnlySpan<byte> payload, out List<byte[]> sources)
    {
        sources = [];
        if (!DumpReader.TryOpen(payload, ExpandedBytesMax, out DumpReader reader))
            return false;
        while (!reader.IsComplete && !reader.Failed)
        {
            if (reader.Byte() != LibraryOpcode)
                return false;
            sources.Add(reader.Text());
        }
        return reader.IsComplete;
    }
}
