using System.Numerics;
using System.Runtime.CompilerServices;

namespace Torc.Scripts.Values;

/// <summary>
/// A Lua table, with an array part and a hash part. Both grow and iterate exactly as in Lua 5.1, because scripts can
/// observe that: encoders such as cjson follow the iteration order, and <c>#</c> of a table with holes depends on the
/// sizes of the parts.
/// </summary>
internal sealed class LuaTable : LuaObject
{
    private const int SlotsPerStep = 4;

    private readonly Heap _heap;
    private LuaValue[] _array = [];
    private TableNodes _nodes;

    public LuaTable(Heap heap, int arraySize = 0, int hashSize = 0)
    {
        _heap = heap;
        Identity = heap.NextIdentity();
        heap.ChargeMemory(96);
        if (arraySize > 0)
            ResizeArray(arraySize);
        if (hashSize > 0)
            _nodes = new TableNodes(heap, hashSize);
    }

    /// <summary>
    /// Creates an empty table with the capacity that appending <paramref name="count"/> items would give it.
    /// </summary>
    public static LuaTable ForItems(Heap heap, int count) => new(heap, (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(count, 0)));

    /// <summary>Whether scripts are forbidden to modify the table, as for the built-in libraries.</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>
    /// Whether the table has been serialized before. <see cref="WrittenTables"/> takes this as a hint that it may have
    /// several references.
    /// </summary>
    public bool WasSerialized { get; set; }

    public LuaTable? Metatable { get; set; }

    public override string TypeName => "table";

    /// <summary>The estimated memory: 96 bytes for the object, 16 per array slot, and the hash part.</summary>
    public long Bytes => 96 + _array.Length * 16L + _nodes.Bytes;

    /// <summary>The array part, which has the values of the keys 1 to its length.</summary>
    public ReadOnlySpan<LuaValue> ArrayPart => _array;

    /// <summary>All nodes of the hash part, including empty ones.</summary>
    public ReadOnlySpan<TableNode> HashPart => _nodes.All;

    public LuaValue this[int index]
    {
        get => (uint)(index - 1) < (uint)_array.Length ? _array[index - 1] : _nodes.Find((double)index);
        set => Set((double)index, value);
    }

    public LuaValue this[LuaString key]
    {
        get => _nodes.FindText(key);
        set => Set(key, value);
    }

    public LuaValue Get(in LuaValue key)
    {
        if (TryArrayIndex(key, out int index))
            return _array[index];
        return key.Object is LuaString text ? _nodes.FindText(text) : key.IsNil ? default : _nodes.Find(key);
    }

    /// <summary>
    /// The fast path of an assignment. Returns false, without changing anything, if the key has no slot yet or a
    /// metamethod may apply.
    /// </summary>
    public bool TryOverwrite(in LuaValue key, in LuaValue value)
    {
        ref LuaValue slot = ref FindSlot(key);
        if (Unsafe.IsNullRef(ref slot) || (slot.IsNil && Metatable is not null))
            return false;
        slot = value;
        return true;
    }

    public void Set(in LuaValue key, in LuaValue value)
    {
        ref LuaValue slot = ref FindSlot(key);
        if (!Unsafe.IsNullRef(ref slot))
        {
            slot = value;
            return;
        }
        if (key.IsNil)
            throw new LuaError("table index is nil", ErrorPosition.LineUnlessInLibrary);
        if (key.IsNumber && double.IsNaN(key.Number))
            throw new LuaError("table index is NaN", ErrorPosition.LineUnlessInLibrary);
        if (!_nodes.TryAdd(key, value))
        {
            Rehash(key);
            Set(key, value);
        }
    }

    /// <summary>
    /// Implements <c>#</c>. Returns a border: an index n such that t[n] is not nil and t[n + 1] is nil, or 0.
    /// </summary>
    public int Length()
    {
        if (_array.Length > 0 && _array[^1].IsNil)
            return BorderWithin(0, _array.Length);
        if (_nodes.IsEmpty)
            return _array.Length;
        long low = _array.Length, high = low + 1;
        while (!this[(int)high].IsNil)
        {
            low = high;
            high *= 2;
            if (high > int.MaxValue)
                return LinearBorder();
        }
        return BorderWithin((int)low, (int)high);
    }

    /// <summary>
    /// Gets the pair after <paramref name="key"/>, or the first pair if the key is nil. Returns false at the end.
    /// </summary>
    public bool Next(in LuaValue key, out LuaValue nextKey, out LuaValue value)
    {
        int at = key.IsNil ? 0 : TryArrayIndex(key, out int index) ? index + 1 : _array.Length + _nodes.IndexOf(key) + 1;
        for (; at < _array.Length; at++)
        {
            if (_array[at].IsNil)
            {
                _heap.StepsLeft--;
                continue;
            }
            nextKey = (double)(at + 1);
            value = _array[at];
            return true;
        }
        return _nodes.Next(_heap, at - _array.Length, out nextKey, out value);
    }

    public void ResizeArray(int size)
    {
        if (size > _array.Length)
            Resize(size, _nodes.Size);
    }

    private ref LuaValue FindSlot(in LuaValue key)
    {
        if (TryArrayIndex(key, out int index))
            return ref _array[index];
        return ref _nodes.FindSlot(key);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TryArrayIndex(in LuaValue key, out int index)
    {
        index = 0;
        if (!key.IsNumber)
            return false;
        index = (int)key.Number - 1;
        return (uint)index < (uint)_array.Length && index + 1 == key.Number;
    }

    private int BorderWithin(int low, int high)
    {
        while (high - low > 1)
        {
            int middle = (int)(((long)low + high) / 2);
            if (this[middle].IsNil)
                high = middle;
            else
                low = middle;
        }
        return low;
    }

    private int LinearBorder()
    {
        int at = 1;
        while (!this[at].IsNil)
            at++;
        _heap.ChargeCpuSteps(at / SlotsPerStep);
        return at - 1;
    }

    /// <summary>
    /// Resizes both parts, so that the array is more than half full and there is room for one more key.
    /// </summary>
    private void Rehash(in LuaValue extra)
    {
        _heap.ChargeCpuSteps(_array.Length / SlotsPerStep);
        var integerKeys = new IntegerKeys();
        for (int at = 0; at < _array.Length; at++)
        {
            if (!_array[at].IsNil)
                integerKeys.Add(at + 1);
        }
        int total = integerKeys.Count;
        foreach (ref readonly TableNode node in _nodes.All)
        {
            if (node.Value.IsNil)
                continue;
            integerKeys.Add(node.Key);
            total++;
        }
        integerKeys.Add(extra);
        (int size, int keysInArray) = integerKeys.BestArray();
        Resize(size, total + 1 - keysInArray);
    }

    private void Resize(int arraySize, int hashSize)
    {
        LuaValue[] oldArray = _array;
        TableNodes oldNodes = _nodes;
        _heap.ChargeMemory(Math.Max(0, arraySize - oldArray.Length) * 16L);
        var nodes = new TableNodes(_heap, hashSize, oldNodes.HasLongChain || oldNodes.UsesFullHash);
        if (arraySize != oldArray.Length)
        {
            _array = new LuaValue[arraySize];
            oldArray.AsSpan(0, Math.Min(arraySize, oldArray.Length)).CopyTo(_array);
        }
        _nodes = nodes;
        for (int at = arraySize; at < oldArray.Length; at++)
        {
            if (!oldArray[at].IsNil)
                Set((double)(at + 1), oldArray[at]);
        }
        for (int at = oldNodes.All.Length - 1; at >= 0; at--)
        {
            TableNode node = oldNodes.All[at];
            if (!node.Value.IsNil)
                Set(node.Key, node.Value);
        }
    }
}
