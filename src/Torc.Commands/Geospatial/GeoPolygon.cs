namespace Torc.Commands.Geospatial;

/// <summary>The area of BYPOLYGON. As in Valkey, its edges are straight lines in longitude and latitude.</summary>
internal sealed class GeoPolygon(GeoPoint[] vertices)
{
    public const int VerticesMin = 3;

    /// <summary>The mean of the vertices on the sphere. Distances are measured from this point.</summary>
    public GeoPoint Centroid()
    {
        double x = 0, y = 0, z = 0;
        foreach (GeoPoint vertex in vertices)
        {
            double longitude = GeoPoint.ToRadians(vertex.Longitude), latitude = GeoPoint.ToRadians(vertex.Latitude);
            x += Math.Cos(latitude) * Math.Cos(longitude);
            y += Math.Cos(latitude) * Math.Sin(longitude);
            z += Math.Sin(latitude);
        }
        return new GeoPoint(
            GeoPoint.ToDegrees(Math.Atan2(y, x)), GeoPoint.ToDegrees(Math.Atan2(z, double.Hypot(x, y))));
    }

    public GeoBounds Bounds() => new(
        West: vertices.Min(static vertex => vertex.Longitude),
        East: vertices.Max(static vertex => vertex.Longitude),
        South: vertices.Min(static vertex => vertex.Latitude),
        North: vertices.Max(static vertex => vertex.Latitude));

    /// <summary>A point is inside if a ray from it to the east crosses an odd number of edges.</summary>
    public bool Contains(in GeoPoint point)
    {
        int crossings = 0;
        GeoPoint from = vertices[^1];
        foreach (GeoPoint to in vertices)
        {
            if (from.Latitude > point.Latitude != to.Latitude > point.Latitude)
            {
                double share = (point.Latitude - from.Latitude) / (to.Latitude - from.Latitude);
                if (point.Longitude < from.Longitude + (share * (to.Longitude - from.Longitude)))
                    crossings++;
            }
            from = to;
        }
        return crossings % 2 == 1;
    }
}
