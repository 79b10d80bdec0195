namespace Torc.Commands.Geospatial;

/// <summary>The bounding box of a search area, in degrees.</summary>
internal readonly record struct GeoBounds(double West, double East, double South, double North)
{
    /// <summary>The distance in meters from a point to the farthest corner.</summary>
    public double MaxDistanceFrom(in GeoPoint point) => Math.Max(
        Math.Max(point.DistanceTo(new GeoPoint(West, North)), point.DistanceTo(new GeoPoint(East, North))),
        Math.Max(point.DistanceTo(new GeoPoint(West, South)), point.DistanceTo(new GeoPoint(East, South))));

    /// <summary>Whether the box reaches beyond a cell and its eight neighbors.</summary>
    public bool ExceedsNeighborsOf(in GeoCell cell) =>
        cell.Neighbor(0, 1).North < North || cell.Neighbor(0, -1).South > South
        || cell.Neighbor(1, 0).East < East || cell.Neighbor(-1, 0).West > West;
}
