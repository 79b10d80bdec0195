namespace Torc.Commands.Geospatial;

/// <summary>
/// A cell of the grid that results from halving longitude and latitude a number of times. Its number interleaves the
/// bits of its column and row, so nearby cells usually have nearby numbers. A member's score is the number of its cell
/// after <see cref="StepsMax"/> steps. As in Redis, the grid ends short of the poles.
/// </summary>
internal readonly record struct GeoCell(uint Column, uint Row, int Steps)
{
    /// <summary>
    /// The finest grid. Its cell numbers have 52 bits, which a double's 53-bit precision stores exactly.
    /// </summary>
    public const int StepsMax = 26;

    public const double LongitudeMax = 180, LatitudeMax = 85.05112878;

    /// <summary>
    /// Masks for bit interleaving, which select every other bit, every other pair of bits, and so on.
    /// </summary>
    private static ReadOnlySpan<ulong> Masks =>
    [
        0x5555555555555555, 0x3333333333333333, 0x0F0F0F0F0F0F0F0F,
        0x00FF00FF00FF00FF, 0x0000FFFF0000FFFF, 0x00000000FFFFFFFF
    ];

    public ulong Number => Spread(Row) | Spread(Column) << 1;

    public double West => Edge(Column, LongitudeMax);

    public double East => Edge(Column + 1, LongitudeMax);

    public double South => Edge(Row, LatitudeMax);

    public double North => Edge(Row + 1, LatitudeMax);

    /// <summary>Returns the cell that contains a point.</summary>
    public static GeoCell At(in GeoPoint point, int steps, double latitudeMax = LatitudeMax) =>
        new(IndexOf(point.Longitude, LongitudeMax, steps), IndexOf(point.Latitude, latitudeMax, steps), steps);

    /// <summary>Decodes a sorted set score into its cell.</summary>
    public static GeoCell Of(double score) => new(Gather((ulong)score >> 1), Gather((ulong)score), StepsMax);

    /// <summary>
    /// Returns the cell at an offset to the east and north. Negative offsets go west and south, and the grid wraps
    /// around at its edges.
    /// </summary>
    public GeoCell Neighbor(int east, int north) => this with { Column = Move(Column, east), Row = Move(Row, north) };

    private static uint IndexOf(double degrees, double max, int steps) => (uint)((degrees + max) / (max + max) * (1UL << steps));

    private double Edge(uint index, double max) => -max + index * 1.0 / (1UL << Steps) * (max + max);

    private uint Move(uint at, int by) => by == 0 ? at : (uint)(at + by) & ((1U << Steps) - 1);

    private static ulong Spread(ulong bits)
    {
        for (int i = 4; i >= 0; i--)
            bits = (bits | bits << (1 << i)) & Masks[i];
        return bits;
    }

    private static uint Gather(ulong bits)
    {
        bits &= Masks[0];
        for (int i = 0; i < 5; i++)
            bits = (bits | bits >> (1 << i)) & Masks[i + 1];
        return (uint)bits;
    }
}
