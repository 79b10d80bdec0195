namespace Torc.Tests.Storage;

/// <summary>
/// Models the states that a log may recover to after a crash: the result of any prefix of the operations that includes
/// all durable operations.
/// </summary>
internal sealed class PrefixModel
{
    private readonly List<(long EndOffset, Action<SortedDictionary<Name, Row>> Apply)> _pending = [];
    private SortedDictionary<Name, Row> _durable = [];

    public static bool IsSame(SortedDictionary<Name, Row> left, SortedDictionary<Name, Row> right) =>
        left.Count == right.Count && left.SequenceEqual(right);

    public static void Drop(SortedDictionary<Name, Row> model, byte keyspace, ushort partition)
    {
        foreach (Name name in model.Keys.Where(name => name.Keyspace == keyspace && name.Partition == partition).ToArray())
            model.Remove(name);
    }

    public void Record(long endOffset, Action<SortedDictionary<Name, Row>> apply) => _pending.Add((endOffset, apply));

    public void BecameDurable(long offset)
    {
        int count = 0;
        while (count < _pending.Count && _pending[count].EndOffset <= offset)
            _pending[count++].Apply(_durable);
        _pending.RemoveRange(0, count);
    }

    public SortedDictionary<Name, Row> Current()
    {
        var model = new SortedDictionary<Name, Row>(_durable);
        foreach ((_, Action<SortedDictionary<Name, Row>> apply) in _pending)
            apply(model);
        return model;
    }

    public bool IsPossible(SortedDictionary<Name, Row> found)
    {
        var model = new SortedDictionary<Name, Row>(_durable);
        foreach ((_, Action<SortedDictionary<Name, Row>> apply) in _pending)
        {
            if (IsSame(model, found))
                return true;
            apply(model);
        }
        return IsSame(model, found);
    }

    public void ResetTo(SortedDictionary<Name, Row> found)
    {
        _durable = found;
        _pending.Clear();
    }
}
