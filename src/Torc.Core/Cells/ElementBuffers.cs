using System.Numerics;
using Torc.Core.Cells.Large;

namespace Torc.Core.Cells;

/// <summary>One element, and where its parts lie: in the packed collection, or from ~0 down in what was added.</summary>
internal struct Element
{
    /// <summary>All of it among the packed bytes; an End of 0: it is not as it is there.</summary>
    public int Start, End;

    /// <summary>A length of -1: it was removed.</summary>
    public int NameStart, NameLength;

    public int ValueStart, ValueLength;

    public double Score;

    public long DeadlineMs;

    /// <summary>
    /// Its <see cref="FoundElement.Place"/> in a large row. Of a new element, the bytes that follow it.
    /// </summary>
    public long OldPlace;

    /// <summary>Its length in a large row, or 0 if it is new.</summary>
    public int OldLength;
}

/// <summary>The memory of an <see cref="ElementTable"/>, used again by the next one.</summary>
internal sealed class ElementBuffers
{
    private const int KeptElementsMax = 4_096;
    private const int KeptBytesMax = 64 * 1024;
    private int[] _index = [];

    public Element[] Elements { get; private set; } = new Element[64];

    /// <summary>Names and values that were not there before.</summary>
    public ByteWriter Added { get; } = new();

    /// <summary>Where elements lie that were removed from a large row.</summary>
    public HashSet<long> Removed { get; } = [];

    /// <summary>What becomes of a large row, and the elements that come.</summary>
    public List<Splice> Splices { get; } = [];

    public ByteWriter Packed { get; } = new();

    public void Reserve(int count)
    {
        if (count <= Elements.Length)
            return;
        Element[] larger = new Element[Math.Max(count, Elements.Length * 2)];
        Elements.CopyTo(larger, 0);
        Elements = larger;
    }

    /// <summary>An empty table with at least so many places; their number is a power of two.</summary>
    public int[] IndexFor(int places)
    {
        int size = (int)BitOperations.RoundUpToPowerOf2((uint)places);
        if (_index.Length == size)
            Array.Clear(_index);
        else
            _index = new int[size];
        return _index;
    }

    public void Clear()
    {
        Added.ClearAndKeep(KeptBytesMax);
        Packed.ClearAndKeep(KeptBytesMax);
        Removed.Clear();
        Splices.Clear();
        if (Elements.Length > KeptElementsMax)
            (Elements, _index) = (new Element[64], []);
    }
}
