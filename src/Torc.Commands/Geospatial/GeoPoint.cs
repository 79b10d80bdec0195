namespace Torc.Commands.Geospatial;

/// <summary>A longitude and latitude, in degrees.</summary>
internal readonly record struct GeoPoint(double Longitude, double Latitude)
{
    public const double EarthRadiusMeters = 6372797.560856;

    private const double Radians = Math.PI / 180;

    /// <summary>The latitude limit of a standard geohash, whose grid extends to the poles.</summary>
    private const double PoleLatitude = 90;

    private const int HashLength = 11, HashBits = 5;

    /// <summary>Decodes a member's score into a position, which is the center of its geohash cell.</summary>
    public static GeoPoint Of(double score)
    {
        GeoCell cell = GeoCell.Of(score);
        return new GeoPoint(
            Math.Clamp((cell.West + cell.East) / 2, -GeoCell.LongitudeMax, GeoCell.LongitudeMax),
            Math.Clamp((cell.South + cell.North) / 2, -GeoCell.LatitudeMax, GeoCell.LatitudeMax));
    }

    public bool IsOnMap => Math.Abs(Longitude) <= GeoCell.LongitudeMax && Math.Abs(Latitude) <= GeoCell.LatitudeMax;

    /// <summary>The position encoded as a sorted set score.</summary>
    public double Score => GeoCell.At(this, GeoCell.StepsMax).Number;

    public static double ToRadians(double degrees) => degrees * Radians;

    public static double ToDegrees(double radians) => radians / Radians;

    /// <summary>Returns the great-circle distance in meters, using the haversine formula.</summary>
    public double DistanceTo(in GeoPoint other)
    {
        double sinHalfLongitude = Math.Sin((ToRadians(other.Longitude) - ToRadians(Longitude)) / 2);
        if (sinHalfLongitude == 0)
            return DistanceNorth(other);
        double fromLatitude = ToRadians(Latitude), toLatitude = ToRadians(other.Latitude), sinHalfLatitude = Math.Sin((toLatitude - fromLatitude) / 2);
        return 2 * EarthRadiusMeters * Math.Asin(Math.Sqrt(sinHalfLatitude * sinHalfLatitude + Math.Cos(fromLatitude) * Math.Cos(toLatitude) * sinHalfLongitude * sinHalfLongitude));
    }

    /// <summary>Returns the north-south distance to another point, in meters.</summary>
    public double DistanceNorth(in GeoPoint other) => EarthRadiusMeters * Math.Abs(ToRadians(other.Latitude) - ToRadians(Latitude));

    /// <summary>
    /// Writes the standard 11-character geohash. A score only has enough bits for ten characters, so the last is always
    /// '0'.
    /// </summary>
    public void WriteHash(Span<byte> to)
    {
        ulong number = GeoCell.At(this, GeoCell.StepsMax, PoleLatitude).Number;
        for (int i = 0; i < HashLength - 1; i++)
            to[i] = "0123456789bcdefghjkmnpqrstuvwxyz"u8[(int)(number >> (2 * GeoCell.StepsMax - (i + 1) * HashBits)) & 0x1F];
        to[HashLength - 1] = (byte)'0';
    }
}
