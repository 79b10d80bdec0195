namespace Torc.Search.Indexing;

/// <summary>The sphere on which places lie, for queries and expressions alike.</summary>
internal static class Earth
{
    /// <summary>As Redis has it.</summary>
    public const double RadiusMeters = 6_372_797.560856;

    /// <summary>Between two places in degrees, by the haversine.</summary>
    public static double Meters(double longitude, double latitude, double toLongitude, double toLatitude)
    {
        double north = Math.Sin(double.DegreesToRadians(toLatitude - latitude) / 2), east = Math.Sin(double.DegreesToRadians(toLongitude - longitude) / 2);
        double squared = north * north + Math.Cos(double.DegreesToRadians(latitude)) * Math.Cos(double.DegreesToRadians(toLatitude)) * east * east;
        return 2 * RadiusMeters * Math.Asin(Math.Sqrt(Math.Min(squared, 1)));
    }
}
