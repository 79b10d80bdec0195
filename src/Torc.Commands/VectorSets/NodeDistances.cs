namespace Torc.Commands.VectorSets;

/// <summary>
/// The distances between nodes that <see cref="GraphLinker"/> needs. Short points are copied, which saves looking them
/// up again. For long ones, every distance is remembered in the command's state instead, so that linking can pause and
/// start again without repeating its work.
/// </summary>
/// <param name="row">The set.</param>
/// <param name="remembered">The distances of the command's earlier steps, by pair of slots.</param>
/// <param name="meter">Receives the work.</param>
internal sealed class NodeDistances(VectorRow row, Dictionary<(int, int), float> remembered, WorkMeter meter)
{
    private const int ShortPointBytesMax = 1024;

    private readonly Dictionary<int, byte[]> _copies = [];

    /// <summary>The first point of the last pair, because reading the second one may evict its page.</summary>
    private readonly byte[] _firstPoint = new byte[row.Shape.PointBytes];
    private int _firstSlot = -1;

    /// <summary>The point that the command adds, which is not in the row yet.</summary>
    public (int Slot, byte[] Point) Added { get; init; } = (-1, []);

    public float Between(int first, int second)
    {
        if (_firstPoint.Length <= ShortPointBytesMax)
            return CosineDistance.Between(row.Shape, CopyOf(first), CopyOf(second));
        (int, int) pair = (Math.Min(first, second), Math.Max(first, second));
        if (remembered.TryGetValue(pair, out float distance))
            return distance;
        if (first != _firstSlot)
            PointOf(first).CopyTo(_firstPoint);
        _firstSlot = first;
        distance = CosineDistance.Between(row.Shape, _firstPoint, PointOf(second));
        remembered[pair] = distance;
        meter.Add(row.Shape.WorkPerDistance);
        return distance;
    }

    private ReadOnlySpan<byte> PointOf(int slot) => slot == Added.Slot ? Added.Point : row.Node(slot).Point;

    private byte[] CopyOf(int slot) =>
        _copies.TryGetValue(slot, out byte[]? copy) ? copy : _copies[slot] = PointOf(slot).ToArray();
}
