using Torc.Search.Documents;

namespace Torc.Search.Definitions;

/// <summary>Reads one field of a schema: <c>path [AS name] type [option …]</c>.</summary>
internal static class FieldReader
{
    private const double WeightMax = 1e9;

    public static Field Read(ArgumentReader arguments, int number, bool isJson)
    {
        string path = arguments.Text("a field");
        string name = arguments.Take("AS") ? arguments.Text("the field's name") : path;
        var field = new Field(number, name, FieldPath.Parse(path, isJson), arguments.ReadEnum<FieldType>($"the type of `{name}`"));
        if (field.Type == FieldType.Vector)
            field = field with { Vector = VectorOptions.Read(arguments) };
        if (field.Type == FieldType.Tag && !isJson)
            field = field with { Separator = (byte)',' };
        while (WithOption(field, arguments) is { } changed)
            field = changed;
        return field;
    }

    private static Field? WithOption(Field field, ArgumentReader arguments)
    {
        bool isText = field.Type == FieldType.Text, isTag = field.Type == FieldType.Tag;
        if (field.Type != FieldType.Vector && arguments.Take("SORTABLE"))
            return field with { IsSortable = true };
        if (field.IsSortable && arguments.Take("UNF"))
            return field with { SortsCaseSensitively = true };
        if (arguments.Take("NOINDEX"))
            return field with { IsIndexed = false };
        if (arguments.Take("SQLTYPE"))
            return field with { SqlDeclaration = arguments.Text("the declaration of a column") };
        if (arguments.Take("INDEXMISSING"))
            return field with { IndexesMissing = true };
        if ((isText || isTag) && arguments.Take("INDEXEMPTY"))
            return field with { IndexesEmpty = true };
        if ((isText || isTag) && arguments.Take("WITHSUFFIXTRIE"))
            return field with { HasSuffixTrie = true };
        if (isText && arguments.Take("NOSTEM"))
            return field with { IsStemmed = false };
        if (isText && arguments.Take("WEIGHT"))
            return field with { Weight = arguments.Number("WEIGHT", 0, WeightMax) };
        if (isText && arguments.Take("PHONETIC"))
        {
            return arguments.Take("dm:en") || arguments.Take("dm:fr") || arguments.Take("dm:pt") || arguments.Take("dm:es")
                ? field with { IsPhonetic = true }
                : throw arguments.Expected("dm:en, dm:fr, dm:pt or dm:es");
        }
        if (isTag && arguments.Take("CASESENSITIVE"))
            return field with { IsCaseSensitive = true };
        if (isTag && arguments.Take("SEPARATOR"))
            return field with { Separator = arguments.Peek.Length == 1 ? arguments.Bytes("")[0] : throw arguments.Expected("a SEPARATOR of one character") };
        return null;
    }
}
