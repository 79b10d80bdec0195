namespace Torc.Search.Indexing;

/// <summary>The spherical model of the Earth that geo queries and aggregation expressions share.</summary>
internal static class Earth
{
    /// <summary>The same radius that Redis uses.</summary>
    public const double RadiusMeters = 6_372_797.560856;

    /// <summary>Returns the haversine distance in meters between two points that are given in degrees.</summary>
    public static double DistanceMeters(double longitude, double latitude, double toLongitude, double toLatitude)
    {
        double north = Math.Sin(double.DegreesToRadians(toLatitude - latitude) / 2), east = Math.Sin(double.DegreesToRadians(toLongitude - longitude) / 2);
        double squared = north * north + Math.Cos(double.DegreesToRadians(latitude)) * Math.Cos(double.DegreesToRadians(toLatitude)) * east * east;
        return 2 * RadiusMeters * Math.Asin(Math.Sqrt(Math.Min(squared, 1)));
    }
}
