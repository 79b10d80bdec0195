using System.Globalization;
using System.Text.Unicode;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Geospatial;

/// <summary>Parses and formats coordinates and distances.</summary>
internal static class GeoArguments
{
    /// <summary>Coordinates are formatted with 17 decimal places, without trailing zeros.</summary>
    private const int CoordinateDigits = 17, CoordinateBytesMax = 32;

    /// <summary>Parses a longitude and a latitude. Returns null and sets the error if they are invalid.</summary>
    public static GeoPoint? PointAt(CommandBuffer arguments, int at, ref string? error)
    {
        if (!ArgumentText.TryDouble(arguments[at], out double longitude) || !ArgumentText.TryDouble(arguments[at + 1], out double latitude))
        {
            error = "ERR value is not a valid float";
            return null;
        }
        var point = new GeoPoint(longitude, latitude);
        if (point.IsOnMap)
            return point;
        error = $"ERR invalid longitude,latitude pair {Text(longitude)},{Text(latitude)}";
        return null;
    }

    /// <summary>Returns the number of meters in a unit. Returns 0 and sets the error if the unit is unknown.</summary>
    public static double MetersIn(ReadOnlySpan<byte> unit, ref string? error)
    {
        double meters = unit.Is("m"u8) ? 1 : unit.Is("km"u8) ? 1000 : unit.Is("ft"u8) ? 0.3048 : unit.Is("mi"u8) ? 1609.34 : 0;
        if (meters == 0)
            error = "ERR unsupported unit provided. please use M, KM, FT, MI";
        return meters;
    }

    /// <summary>Writes a distance with four decimal places.</summary>
    public static void ReplyDistance(double distance, ByteWriter reply)
    {
        Span<byte> text = stackalloc byte[CoordinateBytesMax];
        long tenThousandths = (long)Math.Round(distance * 10_000, MidpointRounding.ToEven);
        Check.That(Utf8.TryWrite(text, CultureInfo.InvariantCulture, $"{tenThousandths / 10_000}.{tenThousandths % 10_000:0000}", out int length));
        reply.Bulk(text[..length]);
    }

    /// <summary>
    /// Writes a longitude and a latitude, as strings in RESP2 and as doubles with the same digits in RESP3.
    /// </summary>
    public static void ReplyPoint(in GeoPoint point, RespProtocol protocol, ByteWriter reply)
    {
        reply.ArrayHeader(2);
        ReplyCoordinate(point.Longitude, protocol, reply);
        ReplyCoordinate(point.Latitude, protocol, reply);
    }

    private static void ReplyCoordinate(double value, RespProtocol protocol, ByteWriter reply)
    {
        Span<byte> digits = stackalloc byte[CoordinateBytesMax];
        Check.That(value.TryFormat(digits, out int length, $"F{CoordinateDigits}", CultureInfo.InvariantCulture));
        ReadOnlySpan<byte> text = digits[..length].TrimEnd((byte)'0').TrimEnd((byte)'.');
        if (text.SequenceEqual("-0"u8))
            text = "0"u8;
        reply.FormattedDouble(text, protocol);
    }

    private static string Text(double value) => double.IsFinite(value) ? value.ToString("F6", CultureInfo.InvariantCulture) : value > 0 ? "inf" : "-inf";
}
