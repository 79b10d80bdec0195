using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;

namespace Torc.Services.Migration;

/// <summary>Writes a cluster's keys and functions, for <c>torc export</c> and for SYNC.</summary>
/// <param name="cluster">The connection that reads the keys.</param>
/// <param name="onKeys">Receives the size of each batch, and may throw to cancel the export.</param>
/// <param name="limits">See <see cref="ClusterReader"/>.</param>
internal sealed class Exporter(ICommandChannel cluster, Action<int> onKeys, ReadLimits? limits = null)
{
    private readonly ClusterReader _reader = new(cluster, limits);

    internal long Keys { get; private set; }

    /// <summary>Warnings about data that the export format cannot represent.</summary>
    internal SortedSet<string> Warnings { get; } = new(StringComparer.Ordinal);

    /// <summary>Throws unless Redis has a way to store this value.</summary>
    internal static SavedValue RequireSingleValue(SavedValue value, int database) => value.Head.Kind != RowKind.Sibling
        ? value
        : throw new MigrationException($"{KeyText.Of(value.Key, database)} has several concurrent values, which Redis "
            + "cannot store. Resolve them first");

    internal void Run(IExportWriter writer, IEnumerable<int> databases)
    {
        if (!_reader.Functions().Values.All(code => writer.TryWriteFunction(code)))
            Warnings.Add("function libraries are not exported in this format. An RDB file includes them");
        foreach (int database in databases)
        {
            foreach (byte[][] keys in _reader.Scan(database))
            {
                foreach (SavedValue value in _reader.Read(database, keys, WriteInPieces).OfType<SavedValue>())
                {
                    if (value.Head.Attributes.Flags != 0)
                        Warnings.Add("some keys have memcached flags, and are exported without them");
                    writer.WriteKey(database, RequireSingleValue(value, database));
                    Keys++;
                }
                onKeys(keys.Length);
            }
        }
        writer.Finish();

        bool WriteInPieces(int database, SavedValue start, IEnumerable<ReadOnlyMemory<byte>> rest)
        {
            bool isWritten = writer.TryWriteInPieces(database, start, rest);
            Keys += isWritten ? 1 : 0;
            return isWritten;
        }
    }
}
