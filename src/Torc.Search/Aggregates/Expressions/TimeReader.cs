using System.Text;

namespace Torc.Search.Aggregates.Expressions;

/// <summary>
/// Implements <c>parsetime</c>, which works like C's <c>strptime</c>. Fields that the format omits default to midnight
/// on January 1, 1900, and trailing text is ignored.
/// </summary>
internal ref struct TimeReader(ReadOnlySpan<byte> text)
{
    private ReadOnlySpan<byte> _rest = text;
    private long _year = 1900, _month = 1, _day = 1, _hour, _minute, _second, _zoneSeconds;
    private long? _sinceEpoch;
    private bool _isTwelveHour, _isAfternoon;

    private static ReadOnlySpan<byte> Spaces => " \t\n\r\f\v"u8;

    public static Value Parse(ReadOnlySpan<byte> text, ReadOnlySpan<byte> format, Budget budget)
    {
        var reader = new TimeReader(text);
        return budget.Spend(format.Length * 8L) && reader.Read(format) ? Value.Of(reader.Seconds()) : Value.Null;
    }

    private readonly long Seconds() => _sinceEpoch ?? TimeText.SecondsOf(new DateTime((int)_year, (int)_month, 1, 0, 0, 0, DateTimeKind.Utc))
        + (((_day - 1) * 24 + (_isTwelveHour ? _hour % 12 + (_isAfternoon ? 12 : 0) : _hour)) * 60 + _minute) * 60 + _second - _zoneSeconds;

    private bool Read(ReadOnlySpan<byte> format)
    {
        for (int at = 0; at < format.Length; at++)
        {
            if (Spaces.Contains(format[at]))
                _rest = _rest.TrimStart(Spaces);
            else if (!(format[at] == '%' ? ++at < format.Length && ReadField((char)format[at]) : Take((char)format[at])))
                return false;
        }
        return true;
    }

    private bool ReadField(char letter)
    {
        switch (letter)
        {
            case 'Y':
                return ReadNumber(4, 1, 9999, out _year);
            case 'y' when ReadNumber(2, 0, 99, out _year):
                // As in POSIX, two-digit years cover 1969 to 2068.
                _year += _year < 69 ? 2000 : 1900;
                return true;
            case 'm':
                return ReadNumber(2, 1, 12, out _month);
            case 'B' or 'b' or 'h':
                return ReadName(TimeText.Names.MonthNames, out _month);
            case 'A' or 'a':
                return ReadName(TimeText.Names.DayNames, out _);
            case 'd' or 'e':
                return ReadNumber(2, 1, 31, out _day);
            case 'j':
                _month = 1;
                return ReadNumber(3, 1, 366, out _day);
            case 'H' or 'k' or 'I' or 'l':
                _isTwelveHour = letter is 'I' or 'l';
                return ReadNumber(2, _isTwelveHour ? 1 : 0, _isTwelveHour ? 12 : 23, out _hour);
            case 'p' when ReadName(["AM", "PM"], out long half):
                _isAfternoon = half == 2;
                return true;
            case 'M':
                return ReadNumber(2, 0, 59, out _minute);
            case 'S':
                return ReadNumber(2, 0, 61, out _second);
            case 's' when ReadNumber(15, 0, long.MaxValue, out long seconds):
                _sinceEpoch = seconds;
                return true;
            case 'z':
                return ReadZone();
            case 'Z':
                return ReadName(["UTC", "GMT", "Z"], out _);
            case 'n' or 't':
                return Read(" "u8);
            case '%':
                return Take('%');
            default:
                return TimeText.ExpandSpecifier(letter) is { IsEmpty: false } expansion && Read(expansion);
        }
    }

    private bool ReadZone()
    {
        _rest = _rest.TrimStart(Spaces);
        if (Take('Z'))
            return true;
        int sign = Take('+') ? 1 : Take('-') ? -1 : 0;
        if (sign == 0 || !ReadNumber(2, 0, 24, out long hours))
            return false;
        Take(':');
        _zoneSeconds = sign * (hours * 60 + (ReadNumber(2, 0, 59, out long minutes) ? minutes : 0)) * 60;
        return true;
    }

    private bool ReadNumber(int digitsMax, long min, long max, out long number)
    {
        _rest = _rest.TrimStart((byte)' ');
        number = 0;
        int digits = 0;
        while (digits < Math.Min(digitsMax, _rest.Length) && char.IsAsciiDigit((char)_rest[digits]))
            number = number * 10 + _rest[digits++] - '0';
        _rest = _rest[digits..];
        return digits > 0 && number >= min && number <= max;
    }

    /// <summary>Matches one of the names, in full or by its first three letters, and gets its 1-based index.</summary>
    private bool ReadName(scoped ReadOnlySpan<string> names, out long number)
    {
        for (number = 1; number <= names.Length; number++)
        {
            string name = names[(int)number - 1];
            if (name.Length > 0 && (Take(name) || Take(name.AsSpan(0, Math.Min(name.Length, 3)))))
                return true;
        }
        return false;
    }

    private bool Take(scoped ReadOnlySpan<char> word)
    {
        if (_rest.Length < word.Length || !Ascii.EqualsIgnoreCase(_rest[..word.Length], word))
            return false;
        _rest = _rest[word.Length..];
        return true;
    }

    private bool Take(char letter)
    {
        if (_rest.IsEmpty || _rest[0] != letter)
            return false;
        _rest = _rest[1..];
        return true;
    }
}
