using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Geospatial;

/// <summary>The variants of geospatial search, which differ in the positions of their arguments.</summary>
internal enum GeoSearchForm
{
    /// <summary><c>GEOSEARCH key …</c></summary>
    Search,

    /// <summary><c>GEOSEARCHSTORE destination key …</c></summary>
    Store,

    /// <summary><c>GEORADIUS key longitude latitude radius unit …</c></summary>
    Radius,

    /// <summary><c>GEORADIUSBYMEMBER key member radius unit …</c></summary>
    RadiusByMember,
}

/// <summary>The parsed arguments of a geospatial search: its area, order, limit and reply format.</summary>
internal struct GeoSearchOptions
{
    private double _width, _height;
    private bool _isBox, _hasShape;

    /// <summary>The center of the search, if it was given as coordinates.</summary>
    public GeoPoint? Center { readonly get; private set; }

    /// <summary>The argument index of the member at the center, or 0 if there is none.</summary>
    public int MemberAt { readonly get; private set; }

    /// <summary>The distance unit, in meters.</summary>
    public double Unit { readonly get; private set; }

    public bool WithDistance { readonly get; private set; }

    public bool WithHash { readonly get; private set; }

    public bool WithPoint { readonly get; private set; }

    /// <summary>True for DESC (farthest first), false for ASC, and null if no order was requested.</summary>
    public bool? IsDescending { readonly get; private set; }

    /// <summary>The maximum number of results, or 0 for no limit.</summary>
    public long Count { readonly get; private set; }

    /// <summary>
    /// Whether ANY was given, so the search stops at the first matches instead of finding the nearest.
    /// </summary>
    public bool IsAny { readonly get; private set; }

    /// <summary>The argument index of the destination key, or 0 if there is none.</summary>
    public int StoreAt { readonly get; private set; }

    /// <summary>Whether the stored scores are distances (STOREDIST) instead of positions.</summary>
    public bool StoresDistance { readonly get; private set; }

    public GeoPolygon? Polygon { readonly get; private set; }

    public readonly GeoShape Shape(in GeoPoint center) =>
        new(center, _isBox, _width * Unit, _height * Unit) { Polygon = Polygon };

    /// <summary>Parses the arguments. Returns an error message, or null on success.</summary>
    public static string? TryParse(
        CommandBuffer arguments, GeoSearchForm form, bool mayStore, out GeoSearchOptions options,
        Dialect? dialect = null)
    {
        options = default;
        string? error = null;
        // The index of the first option, which follows the required arguments.
        int at = form switch { GeoSearchForm.Search => 2, GeoSearchForm.Store => 3, GeoSearchForm.Radius => 6, _ => 5 };
        bool isSearch = form is GeoSearchForm.Search or GeoSearchForm.Store;
        if (form == GeoSearchForm.Store)
            options.StoreAt = 1;
        if (form == GeoSearchForm.Radius)
            options.Center = GeoArguments.PointAt(arguments, 2, ref error);
        else if (form == GeoSearchForm.RadiusByMember)
            options.MemberAt = 2;
        if (!isSearch && error is null)
            options.TakeRadius(arguments, at - 2, ref error);
        while (error is null && at < arguments.Count)
        {
            int taken = options.TakeWord(arguments[at]);
            if (taken == 0)
                taken = options.TakeCount(arguments, at, ref error);
            if (taken == 0)
                taken = isSearch ? options.TakeArea(arguments, at, form, ref error) : mayStore ? options.TakeStore(arguments, at) : 0;
            if (taken == 0)
                error ??= "ERR syntax error";
            at += taken;
        }
        return error ?? options.FindConflict(arguments, form, dialect ?? Dialect.Redis);
    }

    /// <summary>
    /// Parses an option that has no value. Returns the number of arguments consumed, or 0 if it is not such an option.
    /// </summary>
    private int TakeWord(ReadOnlySpan<byte> word)
    {
        if (word.Is("WITHDIST"u8))
            WithDistance = true;
        else if (word.Is("WITHHASH"u8))
            WithHash = true;
        else if (word.Is("WITHCOORD"u8))
            WithPoint = true;
        else if (word.Is("ANY"u8))
            IsAny = true;
        else if (word.Is("ASC"u8) || word.Is("DESC"u8))
            IsDescending = word.Is("DESC"u8);
        else
            return 0;
        return 1;
    }

    private int TakeCount(CommandBuffer arguments, int at, ref string? error)
    {
        if (!arguments[at].Is("COUNT"u8) || at + 1 == arguments.Count)
            return 0;
        if (!ArgumentText.TryInteger(arguments[at + 1], out long count))
            error = "ERR value is not an integer or out of range";
        else if (count <= 0)
            error = "ERR COUNT must be > 0";
        Count = count;
        return 2;
    }

    private int TakeStore(CommandBuffer arguments, int at)
    {
        bool isStoreDist = arguments[at].Is("STOREDIST"u8);
        if ((!isStoreDist && !arguments[at].Is("STORE"u8)) || at + 1 == arguments.Count)
            return 0;
        StoresDistance = isStoreDist;
        StoreAt = at + 1;
        return 2;
    }

    private int TakeArea(CommandBuffer arguments, int at, GeoSearchForm form, ref string? error)
    {
        ReadOnlySpan<byte> word = arguments[at];
        int left = arguments.Count - at - 1;
        if (word.Is("STOREDIST"u8) && form == GeoSearchForm.Store)
        {
            StoresDistance = true;
            return 1;
        }
        if (Polygon is not null)
            return 0;
        if (word.Is("BYPOLYGON"u8) && left >= 2 && !_hasShape && Center is null && MemberAt == 0)
            return 1 + TakePolygon(arguments, at + 1, ref error);
        if (word.Is("FROMMEMBER"u8) && left >= 1 && Center is null)
        {
            MemberAt = at + 1;
            return 2;
        }
        if (word.Is("FROMLONLAT"u8) && left >= 2 && MemberAt == 0)
        {
            Center = GeoArguments.PointAt(arguments, at + 1, ref error);
            return 3;
        }
        if (word.Is("BYRADIUS"u8) && left >= 2 && !_isBox)
        {
            TakeRadius(arguments, at + 1, ref error);
            return 3;
        }
        if (!word.Is("BYBOX"u8) || left < 3 || (_hasShape && !_isBox))
            return 0;
        TakeBox(arguments, at + 1, ref error);
        return 4;
    }

    private int TakePolygon(CommandBuffer arguments, int at, ref string? error)
    {
        if (!ArgumentText.TryInteger(arguments[at], out long count))
            error = "ERR invalid number of vertices";
        else if (count < GeoPolygon.VerticesMin || count > (arguments.Count - at - 1) / 2)
            error = "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices";
        var vertices = new GeoPoint[error is null ? count : 0];
        for (int i = 0; i < vertices.Length && error is null; i++)
            vertices[i] = GeoArguments.PointAt(arguments, at + 1 + (2 * i), ref error) ?? default;
        Polygon = new GeoPolygon(vertices);
        Unit = 1;
        _hasShape = true;
        return 1 + (2 * vertices.Length);
    }

    private void TakeRadius(CommandBuffer arguments, int at, ref string? error)
    {
        if (!ArgumentText.TryDouble(arguments[at], out double radius))
            error = "ERR need numeric radius";
        else if (radius < 0)
            error = "ERR radius cannot be negative";
        else
            Unit = GeoArguments.MetersIn(arguments[at + 1], ref error);
        _width = _height = radius * 2;
        _hasShape = true;
    }

    private void TakeBox(CommandBuffer arguments, int at, ref string? error)
    {
        if (!ArgumentText.TryDouble(arguments[at], out _width))
            error = "ERR need numeric width";
        else if (!ArgumentText.TryDouble(arguments[at + 1], out _height))
            error = "ERR need numeric height";
        else if (_width < 0 || _height < 0)
            error = "ERR height or width cannot be negative";
        else
            Unit = GeoArguments.MetersIn(arguments[at + 2], ref error);
        _isBox = _hasShape = true;
    }

    private readonly string? FindConflict(CommandBuffer arguments, GeoSearchForm form, Dialect dialect)
    {
        if (StoreAt > 0 && (WithDistance || WithHash || WithPoint))
            return $"ERR {(form == GeoSearchForm.Store ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS")} is not "
                + "compatible with WITHDIST, WITHHASH and WITHCOORD options";
        if (Center is null && MemberAt == 0 && Polygon is null)
            return $"ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {arguments[0].Text()}";
        if (!_hasShape)
            return $"ERR exactly one of {dialect.GeoShapes} can be specified for {arguments[0].Text()}";
        return IsAny && Count == 0 ? "ERR the ANY argument requires COUNT argument" : null;
    }
}
