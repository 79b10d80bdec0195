namespace Torc.Commands.Geospatial;

/// <summary>A circle, a rectangle or a polygon around a point.</summary>
/// <param name="Width">The width in meters. For a circle, this is the diameter.</param>
/// <param name="Height">The height in meters. For a circle, this is the diameter.</param>
internal readonly record struct GeoShape(GeoPoint Center, bool IsBox, double Width, double Height)
{
    /// <summary>Half the width of the Mercator projection, which is half the earth's circumference.</summary>
    private const double MapMetersMax = 20037726.37;

    /// <summary>If set, the polygon takes the place of the width and height.</summary>
    public GeoPolygon? Polygon { get; init; }

    /// <summary>
    /// Finds the geohash cells that cover the shape, in the order in which their members are returned.
    /// </summary>
    /// <param name="cells">Receives up to nine cells.</param>
    /// <returns>The number of cells.</returns>
    public int Cover(Span<GeoCell> cells)
    {
        GeoBounds bounds = Polygon?.Bounds() ?? BoundsAroundCenter();
        (double west, double east, double south, double north) = bounds;
        GeoCell center = Polygon is null ? CenterCell(bounds) : CenterCellOfPolygon(bounds);
        bool mayLeaveOut = center.Steps >= 2;
        bool withSouth = !mayLeaveOut || center.South >= south, withNorth = !mayLeaveOut || center.North <= north;
        bool withWest = !mayLeaveOut || center.West >= west, withEast = !mayLeaveOut || center.East <= east;

        int count = 0;
        cells[count++] = center;
        ReadOnlySpan<(int East, int North)> sides = [(0, 1), (0, -1), (1, 0), (-1, 0), (1, 1), (-1, 1), (1, -1), (-1, -1)];
        foreach ((int columns, int rows) in sides)
        {
            bool isWanted = (rows <= 0 || withNorth) && (rows >= 0 || withSouth) && (columns <= 0 || withEast) && (columns >= 0 || withWest);
            if (isWanted)
                cells[count++] = center.Neighbor(columns, rows);
        }
        return count;
    }

    /// <summary>
    /// Whether the shape contains a point. If so, it also returns the point's distance from the center.
    /// </summary>
    public bool Contains(in GeoPoint point, out double distance)
    {
        distance = 0;
        if (IsBox && (point.DistanceNorth(Center) > Height / 2 || point.DistanceTo(Center with { Latitude = point.Latitude }) > Width / 2))
            return false;
        distance = Center.DistanceTo(point);
        return Polygon?.Contains(point) ?? (IsBox || distance <= Width / 2);
    }

    private GeoBounds BoundsAroundCenter()
    {
        double latitudeDelta = GeoPoint.ToDegrees(Height / 2 / GeoPoint.EarthRadiusMeters);
        double north = Center.Latitude + latitudeDelta, south = Center.Latitude - latitudeDelta;
        // The edge that is farther from the equator spans more degrees.
        double farEdge = GeoPoint.ToRadians(Center.Latitude < 0 ? south : north);
        double longitudeDelta = GeoPoint.ToDegrees(Width / 2 / GeoPoint.EarthRadiusMeters / Math.Cos(farEdge));
        return new GeoBounds(Center.Longitude - longitudeDelta, Center.Longitude + longitudeDelta, south, north);
    }

    private GeoCell CenterCell(in GeoBounds bounds)
    {
        double reach = IsBox ? Math.Sqrt(Width / 2 * (Width / 2) + Height / 2 * (Height / 2)) : Width / 2;
        var cell = GeoCell.At(Center, StepsFor(reach));
        return cell.Steps > 1 && bounds.ExceedsNeighborsOf(cell) ? GeoCell.At(Center, cell.Steps - 1) : cell;
    }

    /// <summary>
    /// Finds a cell that, with its neighbors, covers the polygon. It may take several tries, because the centroid of a
    /// wide polygon can lie outside its bounds, and even off the map.
    /// </summary>
    private GeoCell CenterCellOfPolygon(in GeoBounds bounds)
    {
        for (int steps = StepsFor(bounds.MaxDistanceFrom(Center)); steps >= 1 && Center.IsOnMap; steps--)
        {
            var cell = GeoCell.At(Center, steps);
            if (!bounds.ExceedsNeighborsOf(cell) || cell is { Steps: 1, Column: < 2, Row: < 2 })
                return cell;
        }
        return new GeoCell(Column: 0, Row: 0, Steps: 1); // With its neighbors, this cell covers the whole map.
    }

    /// <summary>
    /// Estimates the grid precision at which a cell and its neighbors cover a radius. It uses a coarser grid near the
    /// poles, where cells are narrow.
    /// </summary>
    private int StepsFor(double meters)
    {
        if (meters == 0)
            return GeoCell.StepsMax;
        int steps = -1;
        for (; meters < MapMetersMax; meters *= 2)
            steps++;
        if (Math.Abs(Center.Latitude) > 66)
            steps--;
        if (Math.Abs(Center.Latitude) > 80)
            steps--;
        return Math.Clamp(steps, 1, GeoCell.StepsMax);
    }
}
