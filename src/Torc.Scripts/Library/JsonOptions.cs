namespace Torc.Scripts.Library;

/// <summary>The settings of one instance of Lua's <c>cjson</c> library.</summary>
internal sealed class JsonOptions
{
    /// <summary>The option names of <c>encode_invalid_numbers</c>, indexed by the constants below.</summary>
    public static readonly string[] InvalidNumberModes = ["off", "on", "null"];

    public const int Off = 0, On = 1, Null = 2;

    public int EncodeDepthMax { get; set; } = 1000;

    public int DecodeDepthMax { get; set; } = 1000;

    public int Precision { get; set; } = 14;

    public int EncodeInvalidNumbers { get; set; } = Off;

    public int DecodeInvalidNumbers { get; set; } = On;

    /// <summary>Whether decoded arrays get a <see cref="JsonArrayMark"/>.</summary>
    public int MarkArrays { get; set; } = Off;

    public int KeepBuffer { get; set; } = On;

    /// <summary>Whether a table that is too sparse for an array becomes an object instead of an error.</summary>
    public int SparseAsObject { get; set; } = Off;

    /// <summary>
    /// An array is too sparse if its highest index exceeds its number of items times this ratio. 0 disables the check.
    /// </summary>
    public int SparseRatio { get; set; } = 2;

    /// <summary>Up to this index an array is never too sparse.</summary>
    public int NeverSparseUpTo { get; set; } = 10;

    public static JsonOptions Default { get; } = new();

    /// <summary>Copies all settings from another instance.</summary>
    public void CopyFrom(JsonOptions other)
    {
        EncodeDepthMax = other.EncodeDepthMax;
        DecodeDepthMax = other.DecodeDepthMax;
        Precision = other.Precision;
        EncodeInvalidNumbers = other.EncodeInvalidNumbers;
        DecodeInvalidNumbers = other.DecodeInvalidNumbers;
        MarkArrays = other.MarkArrays;
        KeepBuffer = other.KeepBuffer;
        SparseAsObject = other.SparseAsObject;
        SparseRatio = other.SparseRatio;
        NeverSparseUpTo = other.NeverSparseUpTo;
    }
}
