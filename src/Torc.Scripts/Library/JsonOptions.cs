namespace Torc.Scripts.Library;

/// <summary>What one instance of <c>cjson</c> is set to.</summary>
internal sealed class JsonOptions
{
    /// <summary>The words for these settings, in the order of their numbers.</summary>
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
    public int ConvertSparse { get; set; } = Off;

    /// <summary>An array is too sparse when its last index is more than this many times its items; 0: never.</summary>
    public int SparseRatio { get; set; } = 2;

    /// <summary>Up to this index an array is never too sparse.</summary>
    public int SparseSafe { get; set; } = 10;

    public static JsonOptions Default { get; } = new();

    /// <summary>Takes over all settings.</summary>
    public void Set(JsonOptions other)
    {
        EncodeDepthMax = other.EncodeDepthMax;
        DecodeDepthMax = other.DecodeDepthMax;
        Precision = other.Precision;
        EncodeInvalidNumbers = other.EncodeInvalidNumbers;
        DecodeInvalidNumbers = other.DecodeInvalidNumbers;
        MarkArrays = other.MarkArrays;
        KeepBuffer = other.KeepBuffer;
        ConvertSparse = other.ConvertSparse;
        SparseRatio = other.SparseRatio;
        SparseSafe = other.SparseSafe;
    }
}
