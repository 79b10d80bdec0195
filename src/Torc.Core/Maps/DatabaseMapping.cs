using System.Diagnostics.CodeAnalysis;

namespace Torc.Core.Maps;

/// <summary>
/// Maps the database numbers that clients select to the storage numbers under which the keys are stored. SWAPDB
/// exchanges two storage numbers, so it moves no keys. Rows, logs and peer messages use storage numbers, while clients,
/// settings and notifications use database numbers.
/// </summary>
public sealed class DatabaseMapping
{
    /// <summary>The mapping in which each database is stored under its own number.</summary>
    public static readonly DatabaseMapping Own = new([.. Enumerable.Range(0, KeyspaceSettings.UserKeyspacesMax).Select(static id => (byte)id)]);

    private readonly byte[] _places; // indexed by database number
    private readonly byte[] _names; // indexed by storage number

    private DatabaseMapping(byte[] places)
    {
        _places = places;
        _names = new byte[places.Length];
        for (int name = 0; name < places.Length; name++)
            _names[places[name]] = (byte)name;
    }

    public bool AreOwn => AreSame(Own);

    /// <summary>The storage number of each database.</summary>
    public ReadOnlySpan<byte> All => _places;

    /// <summary>
    /// Returns a database's storage number. Internal keyspaces, which clients cannot select, map to themselves.
    /// </summary>
    public byte PlaceOf(byte keyspace) => keyspace < _places.Length ? _places[keyspace] : keyspace;

    /// <summary>Returns the client-visible database number for a storage number.</summary>
    public byte NameOf(byte place) => place < _names.Length ? _names[place] : place;

    public bool AreSame(DatabaseMapping other) => ReferenceEquals(this, other) || _places.AsSpan().SequenceEqual(other._places);

    public DatabaseMapping Exchanged(byte one, byte other)
    {
        byte[] places = [.. _places];
        (places[one], places[other]) = (places[other], places[one]);
        return new DatabaseMapping(places);
    }

    /// <summary>Returns false unless the bytes are a permutation of the storage numbers.</summary>
    public static bool TryOf(ReadOnlySpan<byte> places, [NotNullWhen(true)] out DatabaseMapping? all)
    {
        uint seen = 0;
        foreach (byte place in places)
            seen |= place < KeyspaceSettings.UserKeyspacesMax ? 1u << place : 0;
        bool isWhole = places.Length == KeyspaceSettings.UserKeyspacesMax && seen == (1u << KeyspaceSettings.UserKeyspacesMax) - 1;
        all = isWhole ? new DatabaseMapping(places.ToArray()) : null;
        return isWhole;
    }
}
