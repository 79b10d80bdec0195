using System.Collections.Immutable;
using System.Text;
using Torc.Search.Definitions;

namespace Torc.Commands.Search.Indexes;

/// <summary>A search index in the cluster's catalog.</summary>
/// <param name="Definition">The current definition.</param>
/// <param name="CreatedEpoch">
/// The epoch of the cluster map that created the index, which distinguishes it from earlier indexes with the same name.
/// </param>
/// <param name="Revision">
/// The epoch of the cluster map that last changed the index. Each map changes only one index, so this identifies both
/// the index and its definition on every node.
/// </param>
/// <param name="CreatedMs">The creation time, by the clock of the node that received FT.CREATE.</param>
internal sealed record IndexEntry(IndexDefinition Definition, ulong CreatedEpoch, ulong Revision, long CreatedMs)
{
    public string Name => Definition.Name;
}

/// <summary>
/// All indexes and aliases, as stored in the cluster map. Immutable. An empty catalog is encoded as zero bytes.
/// <code>
///  format u8 (1) | index count u16 | indexes | alias count u16 | aliases
///  index: creation epoch u64 | revision u64 | created ms i64 | definition blob
///  alias: name blob | creation epoch of its index u64
/// </code>
/// If there are <see cref="SpellingDictionaries"/>, the format is 2 and they follow the aliases.
/// </summary>
internal sealed record IndexCatalog(ImmutableSortedDictionary<string, IndexEntry> Indexes, ImmutableSortedDictionary<string, ulong> Aliases)
{
    /// <summary>
    /// The number of indexes is limited because every write is compared with the prefixes of all indexes.
    /// </summary>
    public const int IndexesMax = 256;

    public const int AliasesMax = 4_096;

    /// <summary>As in Redis, only database 0 can be indexed.</summary>
    public const byte Keyspace = 0;

    private const byte Format = 1, FormatWithDictionaries = 2;

    public static IndexCatalog Empty { get; } = new(
        ImmutableSortedDictionary.Create<string, IndexEntry>(StringComparer.Ordinal),
        ImmutableSortedDictionary.Create<string, ulong>(StringComparer.Ordinal));

    public SpellingDictionaries Dictionaries { get; init; } = SpellingDictionaries.Empty;

    public bool IsEmpty => Indexes.IsEmpty && Dictionaries.ByName.IsEmpty;

    /// <summary>Finds an index by its name or an alias.</summary>
    public IndexEntry? Find(string name) => Indexes.GetValueOrDefault(name)
        ?? (Aliases.TryGetValue(name, out ulong createdEpoch) ? Indexes.Values.First(index => index.CreatedEpoch == createdEpoch) : null);

    public IndexCatalog With(IndexEntry index) => this with { Indexes = Indexes.SetItem(index.Name, index) };

    /// <summary>Returns the catalog without an index and its aliases.</summary>
    public IndexCatalog Without(IndexEntry index) => this with
    {
        Indexes = Indexes.Remove(index.Name),
        Aliases = Aliases.RemoveRange(
            Aliases.Where(alias => alias.Value == index.CreatedEpoch).Select(static alias => alias.Key)),
    };

    public byte[] Encode()
    {
        if (IsEmpty)
            return [];
        using var to = new ByteWriter();
        to.WriteByte(Dictionaries.ByName.IsEmpty ? Format : FormatWithDictionaries);
        to.WriteUInt16((ushort)Indexes.Count);
        foreach (IndexEntry index in Indexes.Values)
        {
            to.WriteUInt64(index.CreatedEpoch);
            to.WriteUInt64(index.Revision);
            to.WriteInt64(index.CreatedMs);
            to.WriteBlob(index.Definition.Encode());
        }
        to.WriteUInt16((ushort)Aliases.Count);
        foreach ((string name, ulong createdEpoch) in Aliases)
        {
            to.WriteBlob(Encoding.UTF8.GetBytes(name));
            to.WriteUInt64(createdEpoch);
        }
        if (!Dictionaries.ByName.IsEmpty)
            Dictionaries.Encode(to);
        return to.Written.ToArray();
    }

    /// <summary>
    /// Decodes the catalog of a committed cluster map. This node supports that map's format, so malformed bytes
    /// indicate a bug.
    /// </summary>
    public static IndexCatalog Decode(ReadOnlySpan<byte> bytes)
    {
        IndexCatalog catalog = Empty;
        if (bytes.IsEmpty)
            return catalog;
        var from = new ByteReader(bytes);
        byte format = from.ReadByte();
        Check.That(format is Format or FormatWithDictionaries);
        for (int left = from.ReadUInt16(); left > 0; left--)
        {
            (ulong createdEpoch, ulong revision, long createdMs) = (from.ReadUInt64(), from.ReadUInt64(), from.ReadInt64());
            IndexDefinition definition = IndexDefinition.Decode(from.ReadBlob()) ?? throw new InvariantException("an index of the cluster map does not decode");
            catalog = catalog.With(new IndexEntry(definition, createdEpoch, revision, createdMs));
        }
        for (int left = from.ReadUInt16(); left > 0; left--)
            catalog = catalog with { Aliases = catalog.Aliases.SetItem(Encoding.UTF8.GetString(from.ReadBlob()), from.ReadUInt64()) };
        if (format == FormatWithDictionaries)
            catalog = catalog with { Dictionaries = SpellingDictionaries.Decode(ref from) };
        Check.That(from.IsFullyRead);
        return catalog;
    }
}
