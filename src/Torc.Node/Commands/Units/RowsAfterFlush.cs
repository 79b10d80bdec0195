using Torc.Core.Cells;

namespace Torc.Node.Commands.Units;

/// <summary>
/// Writes what a script made of keys after it had flushed them. The flush is newer than the promises under which they were held: so they are held anew, whatever others have made of them
/// in between.
/// </summary>
internal sealed class RowsAfterFlush(IEnumerable<UnitRow> rows, long wallMs, Action onDone, IUnitBody outer) : IUnitBody
{
    private readonly record struct Made(byte Keyspace, byte[] Key, RowKind Kind, byte[] Value, long DeadlineMs);

    private readonly Made[] _made = [.. rows.Select(row => MadeOf(row, wallMs))];

    public void Begin(Unit unit)
    {
        foreach (Made made in _made)
            unit.Add(made.Keyspace, made.Key);
        unit.Begin();
    }

    public UnitOutcome Run(Unit unit)
    {
        foreach (Made made in _made)
            unit.Find(made.Keyspace, made.Key).Replace(new UnitValue(made.Kind, made.Value, made.DeadlineMs));
        return UnitOutcome.Done;
    }

    public void OnDone(Unit unit) => onDone();

    public void OnFailed(Unit unit, ReadOnlySpan<byte> error) => outer.OnFailed(unit, error);

    private static Made MadeOf(UnitRow row, long wallMs)
    {
        UnitValue value = row.WholeAt(wallMs);
        return new Made(row.Keyspace, row.Key.ToArray(), value.Kind, value.Value.ToArray(), value.DeadlineMs);
    }
}
