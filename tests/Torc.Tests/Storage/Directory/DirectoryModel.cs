using Torc.Base;
using Torc.Storage.Directory;

namespace Torc.Tests.Storage.Directory;

/// <summary>
/// A naive reference model of a key directory, the index from key hashes to log addresses. It also stands in for the
/// log by returning the hash of the record at an address, unless that record is cold (only on disk).
/// </summary>
internal sealed class DirectoryModel : IHashSource
{
    private readonly Dictionary<long, ulong> _hashes = [];
    private readonly List<long> _addresses = [];
    private readonly Dictionary<long, int> _indexes = [];

    public int Count => _addresses.Count;

    /// <summary>Decides which records are not in memory. By default, all records are in memory.</summary>
    public Func<long, bool> IsCold { get; set; } = _ => false;

    public long HashLookups { get; private set; }

    public IReadOnlyList<long> Addresses => _addresses;

    public bool TryHashOf(long address, out ulong hash)
    {
        HashLookups++;
        hash = 0;
        return !IsCold(address) && _hashes.TryGetValue(address, out hash);
    }

    public ulong HashOf(long address) => _hashes[address];

    public bool Has(long address) => _hashes.ContainsKey(address);

    public void Add(ulong hash, long address)
    {
        _hashes.Add(address, hash);
        _indexes.Add(address, _addresses.Count);
        _addresses.Add(address);
    }

    public void Remove(long address)
    {
        int index = _indexes[address];
        long last = _addresses[^1];
        _addresses[index] = last;
        _indexes[last] = index;
        _addresses.RemoveAt(_addresses.Count - 1);
        _indexes.Remove(address);
        _hashes.Remove(address);
    }

    public long NewAddress(SeededRandom random)
    {
        while (true)
        {
            long address = random.Between(0, KeyDirectory.AddressesMax);
            if (!_hashes.ContainsKey(address))
                return address;
        }
    }

    /// <summary>
    /// Asserts that the counts match, that every entry is found both by hash and address and among the candidates for
    /// its hash alone, and that a full scan visits each entry once.
    /// </summary>
    public void ShouldEqual(KeyDirectory directory, string context)
    {
        directory.Count.ShouldBe(Count, context);
        foreach (long address in _addresses)
        {
            directory.Contains(_hashes[address], address).ShouldBeTrue(context);
            IsCandidate(directory, _hashes[address], address).ShouldBeTrue(context);
        }
        var seen = new SetSink([]);
        directory.Scan(0, int.MaxValue, ref seen).ShouldBe(0UL, context);
        seen.Visits.ShouldBe(Count, context);
        seen.Addresses.SetEquals(_addresses).ShouldBeTrue(context);
    }

    public static bool IsCandidate(KeyDirectory directory, ulong hash, long address)
    {
        foreach (long candidate in directory.Candidates(hash))
        {
            if (candidate == address)
                return true;
        }
        return false;
    }
}

internal struct SetSink(HashSet<long> addresses) : IAddressSink
{
    public HashSet<long> Addresses { get; } = addresses;

    public int Visits { get; private set; }

    public void Visit(long address)
    {
        Visits++;
        Addresses.Add(address);
    }
}
