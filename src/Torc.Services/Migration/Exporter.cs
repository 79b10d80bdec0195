using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;

namespace Torc.Services.Migration;

/// <summary>Writes the keys and functions of a running cluster or of a backup in one of the export formats.</summary>
internal sealed class Exporter(IExportWriter writer) : ClusterReader.IPieceConsumer
{
    internal long Keys { get; private set; }

    /// <summary>Warnings about data that the export format cannot represent.</summary>
    internal SortedSet<string> Warnings { get; } = new(StringComparer.Ordinal);

    /// <summary>Throws unless Redis has a way to store this value.</summary>
    internal static SavedValue RequireSingleValue(SavedValue value, int database) => value.Head.Kind != RowKind.Sibling
        ? value
        : throw new MigrationException($"{KeyText.Of(value.Key, database)} has several concurrent values, which Redis "
            + "cannot store. Resolve them in a running cluster first, or select another database");

    /// <param name="cluster">The connection that reads the keys.</param>
    /// <param name="databases">The databases to export.</param>
    /// <param name="onKeys">Receives the size of each batch, and may throw to cancel the export.</param>
    /// <param name="limits">See <see cref="ClusterReader"/>.</param>
    internal void WriteCluster(
        ICommandChannel cluster, IEnumerable<int> databases, Action<int> onKeys, ReadLimits? limits = null)
    {
        var reader = new ClusterReader(cluster, limits);
        WriteFunctions(reader.Functions().Values);
        foreach (int database in databases)
        {
            foreach (byte[][] keys in reader.Scan(database))
            {
                foreach (SavedValue value in reader.Read(database, keys, this).OfType<SavedValue>())
                    WriteKey(database, value);
                onKeys(keys.Length);
            }
        }
    }

    internal void WriteFunctions(IEnumerable<byte[]> libraries)
    {
        if (!libraries.All(code => writer.TryWriteFunction(code)))
            Warnings.Add("function libraries are not exported in this format. An RDB file includes them");
    }

    internal void WriteKey(int database, SavedValue value)
    {
        if (value.Head.Attributes.Flags != 0)
            Warnings.Add("some keys have memcached flags, and are exported without them");
        if (value.PagedContent is { } content)
        {
            var start = new SavedValue(
                value.Key, value.Head, NameOrder.WithoutFlag(value.Head.Kind, value.Bytes).ToArray());
            if (TryWriteInPieces(database, start, content.Pieces()))
                return;
            value = Assemble(database, start, content);
        }
        writer.WriteKey(database, RdbValues.WithJsonText(RequireSingleValue(value, database)));
        Keys++;
    }

    public bool TryWriteInPieces(int database, SavedValue start, IEnumerable<ReadOnlyMemory<byte>> rest)
    {
        bool isWritten = writer.TryWriteInPieces(database, start, rest);
        Keys += isWritten ? 1 : 0;
        return isWritten;
    }

    public bool TryDiscardPieces() => writer.TryDiscardPieces();

    private static SavedValue Assemble(int database, SavedValue start, IPagedContent content)
    {
        long length = start.Bytes.Length + content.ContentLength;
        ReadLimits.ForCommandLine.CheckAssembled(database, start, length);
        byte[] bytes = new byte[length];
        int filled = 0;
        foreach (ReadOnlyMemory<byte> piece in content.Pieces().Prepend(start.Bytes))
        {
            piece.CopyTo(bytes.AsMemory(filled));
            filled += piece.Length;
        }
        return start with { Bytes = bytes };
    }
}
